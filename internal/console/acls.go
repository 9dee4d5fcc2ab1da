package console

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/shell"
)

// maxNamedKeys is the maximum number of keys that are listed individually in the suggested ACL commands, in a suggested
// policy rule, or in a form's summary.
const maxNamedKeys = 5

// lockoutWarning is shown before a command that adds a prefix or wildcard ACL.
const lockoutWarning = "If the brokers have allow.everyone.if.no.acl.found=true, grant access only by exact name, because " +
	"a prefix or wildcard ACL locks other clients out of the resources that had no ACL before."

// commonPrefix returns the longest prefix that all keys share and that ends in "-", "." or "_", or "" if there is none.
func commonPrefix(keys []string) string {
	first, last, n := slices.Min(keys), slices.Max(keys), 0
	for n < len(first) && n < len(last) && first[n] == last[n] {
		n++
	}
	return first[:strings.LastIndexAny(first[:n], "-._")+1]
}

// grantFor tells the user how to fix NOT_ALLOWED results, where coordsvc lacks the DESCRIBE permission for a key. It
// returns advice, and up to maxNamedKeys kafka-acls.sh commands, one per line. If more commands would be needed, it tries
// a single command for the keys' common prefix. If that isn't possible, the commands cover only some of the keys.
func (p *page) grantFor(kind *keyKind, results []*result) (advice, command string) {
	var keys, commands []string
	for _, r := range results {
		if command := r.GetExplanation().GetCommand(); command != "" {
			keys, commands = append(keys, r.GetKey()), appendNew(commands, command)
		}
	}

	advice = "Grant the DESCRIBE permission to the principal that coordsvc uses"
	switch {
	case len(commands) == 0 || len(commands) == 1 && len(keys) == len(results):
		advice = results[0].GetExplanation().GetAdvice()
	case len(commands) > maxNamedKeys && len(keys) == len(results) && commonPrefix(keys) != "":
		prefix := commonPrefix(keys)
		return fmt.Sprintf("%s Otherwise, grant coordsvc DESCRIBE on all %ss that start with %s:", lockoutWarning, kind.Noun, shortName(prefix)),
			p.grant("Describe", kind.aclOption, prefix, "--resource-pattern-type", "prefixed")
	case len(commands) > maxNamedKeys || len(keys) < len(results):
		commands = commands[:min(len(commands), maxNamedKeys)]
		advice += fmt.Sprintf(". The commands below cover %d of these keys:", len(commands))
	default:
		advice += ":"
	}
	return advice, strings.Join(commands, "\n")
}

// grant returns the kafka-acls.sh command that lets coordsvc perform an operation on the resources, or "" if the cluster's
// permissions aren't managed with that tool.
func (p *page) grant(operation string, resources ...string) string {
	if !p.brokersManageACLs() {
		return ""
	}
	return shell.Line(slices.Concat(p.brokers.GetGrantCommand(), []string{"--operation", operation}, resources)...)
}

// isGrant reports whether a shell command grants an ACL to User:coordsvc. Suggested commands use that name as a
// placeholder if coordsvc doesn't know its own principal.
func isGrant(command string) bool {
	return strings.Contains(command, " --allow-principal User:coordsvc ")
}

// brokersManageACLs reports whether this cluster's permissions are managed with kafka-acls.sh. Only in that case does
// ListBrokers return the start of a kafka-acls.sh command.
func (p *page) brokersManageACLs() bool { return len(p.brokers.GetGrantCommand()) > 0 }
