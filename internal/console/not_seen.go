package console

import (
	"regexp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/english"
)

// missingPermission finds the type and the name of the resource in an entry of not_seen.
var missingPermission = regexp.MustCompile(`grant coordsvc DESCRIBE(?:_CONFIGS)? on (CLUSTER|TOPIC|GROUP|TRANSACTIONAL_ID)( \S+)?`)

// A gap has the facts that coordsvc could not see for the same reason.
type gap struct {
	why       string
	facts     []string
	resources []string // arguments of kafka-acls.sh, if a permission is missing
}

// notSeen returns a notice for each reason in not_seen, with the command if an ACL is missing.
func (p *page) notSeen(entries []string) (notices []notice) {
	var gaps []gap
	for _, entry := range entries {
		next := p.readGap(entry)
		switch i := slices.IndexFunc(gaps, func(g gap) bool { return g.why == next.why }); {
		case i < 0:
			gaps = append(gaps, next)
		case !slices.Contains(gaps[i].facts, next.facts[0]):
			gaps[i].facts = append(gaps[i].facts, next.facts...)
			if next.why == grantTopics {
				gaps[i].resources = append(gaps[i].resources, next.resources...)
			}
		}
	}
	for _, g := range gaps {
		n := notice{Tone: warn, Lead: "Not seen:", Text: english.And(g.facts) + ". " + sentence(g.why)}
		if g.why == grantTopics {
			g.resources = append([]string{"--operation", "DescribeConfigs"}, g.resources...)
		}
		if g.resources != nil {
			n.Tone, n.Command = locked, p.grant("Describe", g.resources...)
		}
		notices = append(notices, n)
	}
	return notices
}

// grantTopics names both permissions, because a verdict needs both.
const grantTopics = "grant coordsvc DESCRIBE and DESCRIBE_CONFIGS on each topic, even if it does not exist yet"

// readGap reads an entry of not_seen, which is "fact: reason".
func (p *page) readGap(entry string) (g gap) {
	fact, why, _ := strings.Cut(entry, ": ")
	if m := missingPermission.FindStringSubmatch(why); m != nil && p.brokersManageACLs() {
		g.resources = strings.Fields("--" + strings.ReplaceAll(strings.ToLower(m[1]), "_", "-") + m[2])
		if m[1] == "TOPIC" {
			fact, why = strings.TrimSuffix(fact, ", if it exists"), grantTopics
		}
	}
	g.why, g.facts = why, []string{fact}
	return g
}
