package main

import (
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// summaryOf returns the summary of an answer. An older service sends none, so its sentences take that place.
func summaryOf(a gateAnswer) *coordsvcv1.Summary {
	if s := a.GetSummary(); s != nil {
		return s
	}
	s := &coordsvcv1.Summary{Headline: a.GetMessage(), Action: a.GetAdvice()}
	for _, reason := range a.GetReasons() {
		if reason.GetVerdict() != a.GetReasons()[0].GetVerdict() { // the message has the others
			s.Effects = append(s.Effects, "Also: "+reason.GetMessage()+".")
		}
	}
	return s
}

// sentencesOf returns the cause, the effects and the action, and then the notes that change no decision.
func sentencesOf(a gateAnswer) string {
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
	if ignored := a.GetIgnored().GetSummary(); ignored != "" && !isGood(a) { // a good summary names them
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

// lastResortText joins the condition and the advice, which begins with an ordinary English word.
func lastResortText(last *coordsvcv1.LastResort) string {
	advice := last.GetAdvice()
	first := min(1, len(advice))
	return last.GetCondition() + ", " + strings.ToLower(advice[:first]) + advice[first:]
}
