package console

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/shell"
)

// maxNamedKeys is the number of keys that a command or a policy rule lists one by one.
const maxNamedKeys = 5

// lockout precedes a command that adds an ACL for many resources.
const lockout = "If the brokers have allow.everyone.if.no.acl.found=true, grant access only by exact name, because " +
	"a prefix or wildcard ACL locks other clients out of the resources that had no ACL before."

// commonPrefix returns the longest start of all keys that ends in a separator, or "".
func commonPrefix(keys []string) string {
	first, last, n := slices.Min(keys), slices.Max(keys), 0
	for n < len(first) && n < len(last) && first[n] == last[n] {
		n++
	}
	return first[:strings.LastIndexAny(first[:n], "-._")+1]
}

// grantFor returns the advice and the commands for results with the finding NOT_ALLOWED. The console
// writes a command of its own only for a prefix.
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
		return fmt.Sprintf("%s Otherwise, grant coordsvc DESCRIBE on all %ss that start with %s:", lockout, kind.Noun, shortName(prefix)),
			p.grant("Describe", kind.aclOption, prefix, "--resource-pattern-type", "prefixed")
	case len(commands) > maxNamedKeys || len(keys) < len(results):
		commands = commands[:min(len(commands), maxNamedKeys)]
		advice += fmt.Sprintf(". The commands below cover %d of these keys:", len(commands))
	default:
		advice += ":"
	}
	return advice, strings.Join(commands, "\n")
}

// grant returns "" if kafka-acls.sh cannot help.
func (p *page) grant(operation string, resources ...string) string {
	if !p.brokersManageACLs() {
		return ""
	}
	return shell.Line(slices.Concat(p.brokers.GetGrantCommand(), []string{"--operation", operation}, resources)...)
}

// isGrant reports whether a command has the placeholder for the principal of coordsvc.
func isGrant(command string) bool {
	return strings.Contains(command, " --allow-principal User:coordsvc ")
}

// brokersManageACLs reports whether kafka-acls.sh can grant coordsvc a permission.
func (p *page) brokersManageACLs() bool { return len(p.brokers.GetGrantCommand()) > 0 }
