package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// markGapsInSummary keeps clients from showing the same advice twice. A gap is a fact that coordsvc could
// not check. If [Summary.Action] comes from a reason that covers a gap (see Reason.covers),
// markGapsInSummary sets the gap's InSummary field.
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
