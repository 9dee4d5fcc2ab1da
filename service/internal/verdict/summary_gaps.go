package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// markGapsInSummary sets InSummary on the gaps (facts that coordsvc could not check) that a client need not show
// separately, because [Summary.Action] already tells the user what to do about them.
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
