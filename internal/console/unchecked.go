package console

import (
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// unchecked is the "Could not check" line of a page, which names the facts that coordsvc could not check. The user can
// expand the line to see the reasons.
type unchecked struct {
	Tone    tone
	Facts   string
	Reasons []notice
}

// maxNamedFacts is how many items the "Could not check" line names before the user expands it. Any further items appear as
// a count, such as "and 3 more".
const maxNamedFacts = 2

// NeedsGrant reports whether any of u.Reasons has a command that grants a missing permission.
func (u *unchecked) NeedsGrant() bool { return u.Tone == locked }

// unchecked builds the "Could not check" line, or returns nil if there is nothing to show. Each gap is a fact that
// coordsvc could not check. Gaps with the same cause or the same remedy share one entry.
func (p *page) unchecked(gaps []*coordsvcv1.Gap) *unchecked {
	gaps = slices.DeleteFunc(slices.Clone(gaps), func(gap *coordsvcv1.Gap) bool {
		// Drop a gap that the summary on the page already mentions. Keep it if it is about a missing ACL, because the summary
		// lacks the command that grants the ACL.
		return gap.GetInSummary() && gap.GetMissingAcl() == nil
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
		if len(remedies) > 1 || len(facts) > maxNamedFacts { // otherwise the collapsed line already names all facts
			n.Lead = sentence(strings.Join(factsOf(same), "; ") + ":")
		}
		if remedy == grantTopics && slices.ContainsFunc(same, needsWildcard) {
			// The gap's cause warns that a wildcard ACL can lock out other clients. n.Text shows grantTopics instead of that
			// cause, so add the warning here.
			n.Text += " " + lockoutWarning
		}
		if n.Command != "" {
			u.Tone = locked
		}
		u.Reasons = append(u.Reasons, n)
	}
	return u
}

// moreUnchecked returns the end of a headline that counts problems, or "" if n is 0. Without it, the n keys or partitions
// that coordsvc could not check would seem to be fine.
func moreUnchecked(n int) string {
	if n == 0 {
		return ""
	}
	return "; coordsvc could not check " + english.Number(n) + " more"
}

// needsAttention reports whether a gap (a check that coordsvc could not make) deserves a warning icon.
func needsAttention(gap *coordsvcv1.Gap) bool {
	// Two kinds of gap are common even in a healthy cluster: coordsvc couldn't check whether coordinators serve their keys
	// (SERVING), or whether a partition count has changed (PARTITION_COUNT). A real problem usually shows in another part of
	// the page. So warn about these gaps only if granting a missing ACL would fix them.
	oftenHidden := gap.GetKind() == "SERVING" || gap.GetKind() == "PARTITION_COUNT"
	return !oftenHidden || gap.GetMissingAcl() != nil
}

func needsWildcard(gap *coordsvcv1.Gap) bool { return gap.GetMissingAcl().GetResourceName() == "*" }

// commandsOf returns the commands that grant the ACLs that coordsvc needs for the gaps (facts that it could not check).
// The result has one command per line, without duplicates.
func commandsOf(gaps []*coordsvcv1.Gap) string {
	var commands []string
	for _, gap := range gaps {
		if gap.GetCommand() != "" {
			commands = appendNew(commands, gap.GetCommand())
		}
	}
	return strings.Join(commands, "\n")
}

// grantTopics is the advice for missing topic ACLs, which share one command.
const grantTopics = "grant coordsvc the permissions below on each topic, even if it does not exist yet"

func factsOf(gaps []*coordsvcv1.Gap) (facts []string) {
	for _, gap := range gaps {
		fact := gap.GetFact()
		if acl := gap.GetMissingAcl(); acl != nil && gap.GetKind() == "PARTITIONS" { // shorter than the API's text
			fact = "the partitions of " + acl.GetResourceName()
		}
		facts = appendNew(facts, fact)
	}
	return facts
}

func appendNew(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}
