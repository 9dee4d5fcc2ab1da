package console

import (
	"net/url"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/shell"
)

// This file has the shared code for showing a verdict. The ok-to-stop page shows the verdict of OkToStop, and the start
// page shows that of IsWhole. Both verdicts have the same structure.

type verdictRequest interface {
	GetNodeIds() []int32
	GetHosts() []string
	GetIgnoreTopics() []string
	GetIgnoreBrokers() []int32
	GetIgnoreQuorum() bool
	GetIgnorePartitionCount() bool
}

type verdictResponse interface {
	GetSummary() *coordsvcv1.Summary
	GetReasons() []*coordsvcv1.StopReason
	GetIgnored() *coordsvcv1.Ignored
	GetWarnings() []string
}

// exceptionFlags returns the --ignore-* flags of the CLI that correspond to a request.
func exceptionFlags(req verdictRequest) (flags []string) {
	if topics := req.GetIgnoreTopics(); len(topics) > 0 {
		flags = append(flags, shell.Flag("--ignore-topic", strings.Join(topics, ","))...)
	}
	if brokers := req.GetIgnoreBrokers(); len(brokers) > 0 {
		flags = append(flags, "--ignore-broker", strings.Join(decimals(brokers), ","))
	}
	if req.GetIgnoreQuorum() {
		flags = append(flags, "--ignore-quorum")
	}
	if req.GetIgnorePartitionCount() {
		flags = append(flags, "--ignore-partition-count")
	}
	return flags
}

// verdictQuery returns an OkToStop or IsWhole request as query parameters for the REST API, without the timeout. For
// OkToStop, the caller must add the racks.
func (p *page) verdictQuery(req verdictRequest) url.Values {
	params := p.query("nodeIds", req.GetNodeIds(), "ignoreBrokers", req.GetIgnoreBrokers())
	params["hosts"] = req.GetHosts()
	params["ignoreTopics"] = req.GetIgnoreTopics()
	if req.GetIgnoreQuorum() {
		params.Set("ignoreQuorum", "true")
	}
	if req.GetIgnorePartitionCount() {
		params.Set("ignorePartitionCount", "true")
	}
	return params
}

// addSummary copies the details of an OkToStop or IsWhole response into the answer: the effects, the action to take, what
// was ignored, and the warnings.
func (a *answer) addSummary(resp verdictResponse) {
	summary := resp.GetSummary()
	a.summary = summary
	a.Effects = summary.GetEffects()
	if len(resp.GetReasons()) > 0 {
		a.Fix = adviceBox(actionOf(summary))
		if last := summary.GetLastResort(); last != nil {
			a.Fix.LastResort = &fix{Title: last.GetCondition(), Text: last.GetAdvice()}
		}
		// Tell the user what the "ignore" options left out. The notice is needed only here, where the verdict is negative,
		// because the text of a positive verdict already says what was ignored.
		if ignored := resp.GetIgnored().GetSummary(); ignored != "" {
			a.Notices = append(a.Notices, notice{Tone: warn, Lead: "Ignored:", Text: ignored + "."})
		}
	}
	a.addWarnings(resp.GetWarnings())
}

func (a *answer) addWarnings(warnings []string) {
	for _, warning := range warnings {
		a.Notices = append(a.Notices, notice{Tone: warn, Lead: "Note:", Text: warning})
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

// offerToWait adds a command with --wait to the advice box, with a sentence that explains the command.
func (f *fix) offerToWait(command string) {
	f.AboutCommand = "This command waits up to 10 minutes, and exits with 0 once the check has kept passing for 30 seconds:"
	f.Command = command
}
