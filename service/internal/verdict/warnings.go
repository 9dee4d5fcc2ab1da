package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

func (s *Stop) warnings() (list []string) {
	if active, known := s.facts.ActiveController(); known && s.stops(active) {
		name := english.Nodes([]int32{active}, filter(s.Controllers, func(node int32) bool { return node == active }))
		list = append(list, english.Capitalized(name)+" is the active controller. Restart it last, so that this role moves only once.")
	}
	if others := s.remaining(s.facts.Controllers()); s.ByRack && others != nil {
		list = append(list, "Kafka does not show the rack of "+english.Nodes(others, others)+". Name each controller that stops with the rack.")
	}
	if nodes := distinct(s.unlisted); nodes != nil {
		list = append(list, "If "+english.Brokers(nodes)+english.Form(len(nodes), " runs, it lacks", " run, they lack")+" the listener that coordsvc uses, and waiting does not help.")
	}
	if disks := filter(s.facts.Hosts.FailedDisks, s.stops); disks != nil {
		list = append(list, english.Capitalized(partitions.DiskProblem(disks))+". "+partitions.DiskAdvice(disks))
	}
	if s.readsTopics() && s.facts.TopicsNotSeen == (inspect.Cause{}) && !s.facts.Redpanda {
		list = slices.Concat(list, s.unusedPatterns(), s.oddBrokers)
	}
	return list
}

func (s *Stop) unusedPatterns() (list []string) {
	for _, pattern := range filter(distinct(s.IgnoreTopics), func(pattern string) bool { return !s.used[pattern] }) {
		warning := "The pattern " + pattern + " matches no topic."
		if s.MaySee != nil {
			warning = "The pattern " + pattern + " matches no topic whose name the policy of coordsvc lets you see."
		}
		if strings.Contains(pattern, ".*") {
			warning += " It is not a regular expression: write * for any text."
		}
		list = append(list, warning)
	}
	return list
}

func (j *Judge) oddIgnoredBrokers() (list []string) {
	for _, node := range distinct(j.IgnoreBrokers) {
		known := j.facts.IsBroker(node) || slices.Contains(j.facts.Quorum.Voters, node)
		if j.runs(node) {
			list = append(list, fmt.Sprintf("The ignored broker %d is running.", node))
		} else if !known {
			list = append(list, fmt.Sprintf("The ignored broker %d has no replica that coordsvc can see.", node))
		}
	}
	return list
}
