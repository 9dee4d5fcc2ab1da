package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// markGapsInSummary sets InSummary on each gap (a fact that coordsvc could not check) whose advice is already in
// [Summary.Action], so that clients don't show that advice twice. It finds each [Reason] whose action ends the summary's
// action, and marks the gaps that the Reason covers.
func (r *Report) markGapsInSummary() {
	for _, reason := range r.Reasons {
		if reason.covers == nil {
			continue
		}
		if steps := r.Summary().steps; reason.action.Text != steps[len(steps)-1].Text {
			continue
		}

		for n, gap := range r.Gaps {
			r.Gaps[n].InSummary = gap.InSummary || reason.covers(gap)
		}
	}
}

// isShownAsDenial reports whether clients will show the reason as a gap, together with the missing permission. The summary
// then doesn't repeat the reason as an effect.
func (r *Report) isShownAsDenial(reason Reason) bool {
	shown := filter(r.Gaps, func(gap inspect.Gap) bool { return lacksACL(gap) && !gap.InSummary })
	return reason.covers != nil && slices.ContainsFunc(shown, reason.covers)
}

func gapsOfKind(kind inspect.GapKind) func(inspect.Gap) bool {
	return func(gap inspect.Gap) bool { return gap.Kind == kind }
}
