package console

import (
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// notSeen returns one notice for the gaps that the same change closes.
func (p *page) notSeen(gaps []*coordsvcv1.Gap) (notices []notice) {
	var remedies []string
	byRemedy := map[string][]*coordsvcv1.Gap{}
	for _, gap := range gaps {
		remedy := gap.GetCause()
		if gap.GetMissingAcl().GetResourceType() == "TOPIC" && p.brokersManageACLs() {
			remedy = grantTopics
		}
		remedies, byRemedy[remedy] = appendNew(remedies, remedy), append(byRemedy[remedy], gap)
	}
	for _, remedy := range remedies {
		same := byRemedy[remedy]
		n := notice{Tone: warn, Lead: "Not seen:", Text: english.And(factsOf(same)) + ". " + sentence(remedy)}
		n.Command = commandsOf(same)
		if remedy == grantTopics {
			n.Command = p.grantOnTopics(same)
			if slices.ContainsFunc(same, needsWildcard) { // other remedies have the warning of the service
				n.Text += " " + lockout
			}
		}
		if n.Command != "" {
			n.Tone = locked
		}
		if !slices.ContainsFunc(same, needsAttention) {
			n.Tone = up
		}
		notices = append(notices, n)
	}
	return notices
}

// needsAttention is false for facts that many healthy clusters never show. If trouble hides such a fact, the trouble
// has a notice of its own.
func needsAttention(gap *coordsvcv1.Gap) bool {
	oftenHidden := gap.GetKind() == "SERVING" || gap.GetKind() == "PARTITION_COUNT"
	return !oftenHidden || gap.GetMissingAcl() != nil
}

func needsWildcard(gap *coordsvcv1.Gap) bool { return gap.GetMissingAcl().GetResourceName() == "*" }

// commandsOf returns the commands of the service, one per line.
func commandsOf(gaps []*coordsvcv1.Gap) string {
	var commands []string
	for _, gap := range gaps {
		if gap.GetCommand() != "" {
			commands = appendNew(commands, gap.GetCommand())
		}
	}
	return strings.Join(commands, "\n")
}

// grantTopics names both permissions, because a verdict needs both.
const grantTopics = "grant coordsvc DESCRIBE and DESCRIBE_CONFIGS on each topic, even if it does not exist yet"

func factsOf(gaps []*coordsvcv1.Gap) (facts []string) {
	for _, gap := range gaps {
		fact := gap.GetFact()
		if acl := gap.GetMissingAcl(); acl != nil && gap.GetKind() == "PARTITIONS" { // shorter, for a list of topics
			fact = "the partitions of " + acl.GetResourceName()
		}
		facts = appendNew(facts, fact)
	}
	return facts
}

// grantOnTopics returns one command for gaps that lack ACLs on topics.
func (p *page) grantOnTopics(gaps []*coordsvcv1.Gap) string {
	args := []string{"--operation", "DescribeConfigs"}
	for _, gap := range gaps {
		if topic := gap.GetMissingAcl().GetResourceName(); !slices.Contains(args, topic) {
			args = append(args, "--topic", topic)
		}
	}
	return p.grant("Describe", args...)
}

func appendNew(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}
