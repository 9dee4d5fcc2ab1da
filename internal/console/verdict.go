package console

import (
	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// This file has the shared code for showing a verdict. The ok-to-stop page shows the verdict of OkToStop, and the start
// page shows that of IsWhole. Both verdicts have the same structure.

type verdictResponse interface {
	GetSummary() *coordsvcv1.Summary
	GetReasons() []*coordsvcv1.StopReason
	GetIgnored() *coordsvcv1.Ignored
	GetNotChecked() []*coordsvcv1.Gap
	GetWaitingHelps() bool
}

// addSummary copies the details of an OkToStop or IsWhole response into the answer: the effects, the action to take, and
// what was ignored.
func (a *answer) addSummary(resp verdictResponse) {
	summary := resp.GetSummary()
	a.Exception = addingExceptions(summary.GetSuggestions())
	a.Effects = summary.GetEffects()
	if len(resp.GetReasons()) > 0 {
		a.Fix = adviceBox(actionOf(summary))
		if last := summary.GetLastResort(); last != nil {
			a.Fix.LastResort = &fix{Title: last.GetCondition(), Text: last.GetAdvice()}
		}
		// Tell the user what the "ignore" options left out. The notice is needed only here, where the verdict is negative,
		// because [page.showExceptions] covers a positive verdict.
		if ignored := resp.GetIgnored().GetSummary(); ignored != "" {
			a.Notices = append(a.Notices, notice{Tone: warn, Lead: "Ignored:", Text: ignored + "."})
		}
	}
}

// moveActionUp moves the recommended action out of the advice box (a.Fix) to just below the headline, so that it is
// visible on a phone without scrolling.
func (a *answer) moveActionUp(action string) {
	if a.Fix == nil {
		return
	}

	a.Action = action
	a.Fix.Title = "Next steps"
	a.Fix.Text = ""
	if a.Fix.Command == "" && a.Fix.LastResort == nil {
		a.Fix = nil
	}
}

// offerToWait adds a command with --wait to the advice box, if there is one and if waiting can help.
func (a *answer) offerToWait(resp verdictResponse, command string) {
	if a.Fix != nil && resp.GetWaitingHelps() {
		a.Fix.AboutCommand = "This command waits up to 10 minutes, and exits with 0 once the check has kept passing for 30 seconds:"
		a.Fix.Command = command
	}
}
