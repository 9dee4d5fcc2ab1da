package console

import (
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// unchecked is the line that says what coordsvc could not check. It unfolds to the reasons.
type unchecked struct {
	Tone    tone
	Facts   string
	Reasons []notice
}

// maxNamedFacts is the number of facts that the folded line names.
const maxNamedFacts = 2

// NeedsGrant reports whether a reason has a command that grants a missing permission.
func (u *unchecked) NeedsGrant() bool { return u.Tone == locked }

// unchecked has one reason for all gaps that the same change closes. It returns nil without gaps.
func (p *page) unchecked(gaps []*coordsvcv1.Gap) *unchecked {
	gaps = slices.DeleteFunc(slices.Clone(gaps), func(gap *coordsvcv1.Gap) bool {
		return gap.GetInSummary() && gap.GetMissingAcl() == nil // the summary has no command that grants a permission
	})
	if len(gaps) == 0 {
		return nil
	}
	facts := factsOf(gaps)
	u := &unchecked{Tone: unknown, Facts: strings.Join(facts[:min(len(facts), maxNamedFacts)], "; ")}
	if more := len(facts) - maxNamedFacts; more > 0 {
		u.Facts += "; and " + english.Number(more) + " more"
	}
	if slices.ContainsFunc(gaps, needsAttention) {
		u.Tone = warn
	}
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
		n := notice{Text: sentence(remedy), Command: commandsOf(same)}
		if len(remedies) > 1 || len(facts) > maxNamedFacts { // otherwise the folded line has said it all
			n.Lead = sentence(strings.Join(factsOf(same), "; ") + ":")
		}
		if remedy == grantTopics {
			n.Command = p.grantOnTopics(same)
			if slices.ContainsFunc(same, needsWildcard) { // other remedies have the warning of the service
				n.Text += " " + lockout
			}
		}
		if n.Command != "" {
			u.Tone = locked
		}
		u.Reasons = append(u.Reasons, n)
	}
	return u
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
	if n := slices.IndexFunc(gaps, needsWildcard); n >= 0 { // it covers the other topics
		gaps = gaps[n : n+1]
	}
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
