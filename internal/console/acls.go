package console

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/shell"
)

// maxNamedKeys is the number of keys that a command or a policy rule lists one by one.
const maxNamedKeys = 5

// commonPrefix returns the longest start of all keys that ends in a separator, or "".
func commonPrefix(keys []string) string {
	first, last, n := slices.Min(keys), slices.Max(keys), 0
	for n < len(first) && n < len(last) && first[n] == last[n] {
		n++
	}
	return first[:strings.LastIndexAny(first[:n], "-._")+1]
}

// grantKeys returns the advice and the command that allow coordsvc to see the keys.
func (p *page) grantKeys(kind *keyKind, keys []string) (advice, command string) {
	advice = "Grant its principal the DESCRIBE permission:"
	if len(keys) > maxNamedKeys {
		if prefix := commonPrefix(keys); prefix != "" {
			return fmt.Sprintf("Grant it DESCRIBE on all %ss that start with %s:", kind.Noun, shortName(prefix)),
				p.grant("Describe", kind.aclOption, prefix, "--resource-pattern-type", "prefixed")
		}
		advice = fmt.Sprintf("Grant its principal the DESCRIBE permission. This command covers the first %d:", maxNamedKeys)
		keys = keys[:maxNamedKeys]
	}
	var resources []string
	for _, key := range keys {
		resources = append(resources, kind.aclOption, key)
	}
	return advice, p.grant("Describe", resources...)
}

func (p *page) grant(operation string, resources ...string) string {
	return p.kafkaTool("kafka-acls.sh", append([]string{"--add", "--allow-principal", "User:coordsvc", "--operation", operation}, resources...)...)
}

// kafkaTool returns a command line for one of Kafka's own tools.
func (p *page) kafkaTool(tool string, args ...string) string {
	server := "BROKER:9092"
	for _, b := range slices.Backward(p.brokers.GetBrokers()) {
		if b.GetReachable() {
			server = address(b)
		}
	}
	return shell.Line(append([]string{tool, "--bootstrap-server", server}, args...)...)
}

// isGrant reports whether a command has the placeholder for the principal of coordsvc.
func isGrant(command string) bool { return strings.HasPrefix(command, "kafka-acls.sh ") }

// brokersManageACLs reports whether kafka-acls.sh can use the brokers. Before Kafka 0.11, it needs ZooKeeper.
func (p *page) brokersManageACLs() bool {
	return !slices.ContainsFunc(p.brokers.GetBrokers(), func(b *coordsvcv1.Broker) bool { return strings.Contains(b.GetRelease(), "0.10") })
}
