package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// markGapsInSummary sets InSummary on each gap (a fact that coordsvc could not check) for which the summary already says
// what to do. The summary recommends only one action. So markGapsInSummary takes the reasons that recommend the same
// action, and marks the gaps that those reasons cover (see Reason.covers).
func (r *Report) markGapsInSummary() {
	for _, reason := range r.Reasons {
		if reason.covers == nil || reason.action != r.Summary().Action {
			continue
		}

		for n, gap := range r.Gaps {
			r.Gaps[n].InSummary = gap.InSummary || reason.covers(gap)
		}
	}
}

func gapsOfKind(kind inspect.GapKind) func(inspect.Gap) bool {
	return func(gap inspect.Gap) bool { return gap.Kind == kind }
}

func gapsOfTopics(kind inspect.GapKind, topics []string) func(inspect.Gap) bool {
	return func(gap inspect.Gap) bool {
		return gap.Kind == kind && gap.Topic != nil && slices.Contains(topics, gap.Topic.Name)
	}
}
