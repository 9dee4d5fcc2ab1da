package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// markGapsInSummary sets InSummary on each gap (a fact that coordsvc could not check) whose advice is already in
// [Summary.Action], so that clients don't show that advice twice. It finds each [Reason] whose action is the summary's
// action, and marks the gaps that the Reason covers.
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
