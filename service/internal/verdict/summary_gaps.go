package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// markGapsInSummary sets InSummary on the gaps that the summary's action deals with. The gaps of other reasons stay
// unmarked, because the summary names their facts, but doesn't say what to do about them.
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
