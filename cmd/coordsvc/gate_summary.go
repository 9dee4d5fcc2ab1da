package main

import (
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// summaryText formats the result of ok-to-stop or is-whole for the terminal. The text has a headline, a list of effects,
// and the action to take. Notes that don't affect the result, such as warnings, come last.
func summaryText(a gateAnswer) string {
	var text strings.Builder
	s := a.GetSummary()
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
	// List what the --ignore-* flags excluded. The summary of a check that passed already has this list.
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

// lastResortText puts a condition, such as "If broker 2 is permanently lost", in front of the advice for that case.
// Lowercasing the advice's first letter is safe, because the advice begins with an ordinary word, not a name.
func lastResortText(last *coordsvcv1.LastResort) string {
	advice := last.GetAdvice()
	first := min(1, len(advice))
	return last.GetCondition() + ", " + strings.ToLower(advice[:first]) + advice[first:]
}
