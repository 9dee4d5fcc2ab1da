package main

import (
	"io"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// printSummary prints the result of ok-to-stop or is-whole for the terminal. The text has a headline, a list of effects,
// and the action to take. Notes that don't affect the result, such as warnings, come last.
func printSummary(w io.Writer, a gateAnswer) {
	s := a.GetSummary()
	printf(w, "%s\n", s.GetHeadline())
	for _, effect := range s.GetEffects() {
		printf(w, "  - %s\n", effect)
	}
	if s.GetAction() != "" {
		printf(w, "%s\n", s.GetAction())
	}

	var notes []string
	if last := s.GetLastResort(); last != nil {
		notes = append(notes, lastResortText(last))
	}
	// List what the --ignore-* flags excluded. The summary of a check that passed already has this list.
	if ignored := a.GetIgnored().GetSummary(); ignored != "" && !hasPassed(a) {
		notes = append(notes, "Ignored: "+ignored+".")
	}
	for _, warning := range a.GetWarnings() {
		notes = append(notes, "Warning: "+warning)
	}

	if notes != nil && !hasPassed(a) {
		printf(w, "\n")
	}
	for _, note := range notes {
		printf(w, "%s\n", note)
	}
}

// lastResortText puts a condition, such as "If broker 2 is permanently lost", in front of the advice for that case.
// Lowercasing the advice's first letter is safe, because the advice begins with an ordinary word, not a name.
func lastResortText(last *coordsvcv1.LastResort) string {
	advice := last.GetAdvice()
	first := min(1, len(advice))
	return last.GetCondition() + ", " + strings.ToLower(advice[:first]) + advice[first:]
}
