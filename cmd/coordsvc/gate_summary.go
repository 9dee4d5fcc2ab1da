package main

import (
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// summaryOf returns the summary of an answer. An older service sends no summary, so summaryOf then builds one from the
// answer's message, advice and reasons.
func summaryOf(a gateAnswer) *coordsvcv1.Summary {
	if s := a.GetSummary(); s != nil {
		return s
	}
	s := &coordsvcv1.Summary{Headline: a.GetMessage(), Action: a.GetAdvice()}
	for _, reason := range a.GetReasons() {
		// The message already covers the reasons that have the same verdict as the first reason.
		if reason.GetVerdict() != a.GetReasons()[0].GetVerdict() {
			s.Effects = append(s.Effects, "Also: "+reason.GetMessage()+".")
		}
	}
	return s
}

// summaryText formats an answer for the terminal: the headline, the effects and the action to take, followed by notes
// such as warnings, which don't affect the result.
func summaryText(a gateAnswer) string {
	var text strings.Builder
	s := summaryOf(a)
	printf(&text, "%s\n", s.GetHeadline())
	for _, effect := range s.GetEffects() {
		printf(&text, "  - %s\n", effect)
	}
	if s.GetAction() != "" {
		printf(&text, "%s\n", s.GetAction())
	}

	var notes []string
	if last := s.GetLastResort(); last != nil {
		notes = append(notes, lastResortText(last))
	}
	// If the check passed, the summary already says what was ignored.
	if ignored := a.GetIgnored().GetSummary(); ignored != "" && !isGood(a) {
		notes = append(notes, "Ignored: "+ignored+".")
	}
	for _, warning := range a.GetWarnings() {
		notes = append(notes, "Warning: "+warning)
	}

	if notes != nil && !isGood(a) {
		text.WriteString("\n")
	}
	for _, note := range notes {
		printf(&text, "%s\n", note)
	}
	return text.String()
}

// lastResortText joins the condition and the advice into one sentence. It is safe to lower-case the advice's first
// letter, because the advice always begins with an ordinary English word and not with a name.
func lastResortText(last *coordsvcv1.LastResort) string {
	advice := last.GetAdvice()
	first := min(1, len(advice))
	return last.GetCondition() + ", " + strings.ToLower(advice[:first]) + advice[first:]
}
