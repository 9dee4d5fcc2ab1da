package main

import (
	"io"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// printGaps prints the facts that coordsvc could not check, and then the commands that grant the missing permissions.
func printGaps(w io.Writer, gaps []*coordsvcv1.Gap) {
	denied, rest := splitByACL(gaps)
	printByCause(w, slices.Concat(rest, denied))
	printGrants(w, gaps, once{})
}

// splitByACL divides the gaps into those due to missing ACLs, and the rest. Callers can then print the first kind directly
// above the commands that grant the ACLs.
func splitByACL(gaps []*coordsvcv1.Gap) (denied, rest []*coordsvcv1.Gap) {
	for _, gap := range gaps {
		if gap.GetMissingAcl() != nil {
			denied = append(denied, gap)
		} else {
			rest = append(rest, gap)
		}
	}

	return denied, rest
}

// printByCause prints what coordsvc could not check, grouped so that each cause appears only once.
func printByCause(w io.Writer, gaps []*coordsvcv1.Gap) {
	var causes []string
	facts := map[string][]string{}
	for _, gap := range gaps {
		cause := gap.GetCause()
		if facts[cause] == nil {
			causes = append(causes, cause)
		}
		facts[cause] = append(facts[cause], gap.GetFact())
	}

	for _, cause := range causes {
		const maxInLine = 2
		if len(facts[cause]) <= maxInLine {
			printf(w, "coordsvc could not check %s: %s\n", strings.Join(facts[cause], ", or "), withPeriod(cause))
			continue
		}

		printf(w, "coordsvc could not check the following:\n")
		for _, fact := range facts[cause] {
			printf(w, "  - %s\n", fact)
		}
		printf(w, "%s\n", withPeriod(english.Capitalized(cause)))
	}
}

// withPeriod ends a sentence, unless its last word is a value such as an address map, which the user may want to copy.
func withPeriod(text string) string {
	if lastWord := text[strings.LastIndex(text, " ")+1:]; strings.Contains(lastWord, "=") {
		return text
	}
	return text + "."
}

func printGrants(w io.Writer, gaps []*coordsvcv1.Gap, printed once) {
	for _, gap := range gaps {
		printCommand(w, printed.first(gap.GetCommand()))
	}
}

// printGapsBesidesSummary prints what ok-to-stop or is-whole could not check, but skips what the summary at the top of the
// output has already said. It also prints the commands that grant the missing ACLs.
func printGapsBesidesSummary(w io.Writer, a gateAnswer) {
	var said, others []*coordsvcv1.Gap
	for _, gap := range a.GetGaps() {
		isSame := func(other *coordsvcv1.Gap) bool { return gapText(other) == gapText(gap) }
		if gap.GetInSummary() || slices.ContainsFunc(a.GetNotChecked(), isSame) {
			said = append(said, gap)
		} else {
			others = append(others, gap)
		}
	}

	others, rest := splitByACL(others)
	printByCause(w, others)

	if slices.ContainsFunc(said, mayLockOut) && !slices.ContainsFunc(others, mayLockOut) {
		printWarning(w, "don't grant an ACL for * if the brokers have allow.everyone.if.no.acl.found=true, because it would then lock out other clients")
	}
	printGrants(w, a.GetGaps(), once{})

	hasCommand := func(gap *coordsvcv1.Gap) bool { return gap.GetCommand() != "" }
	if rest != nil && slices.ContainsFunc(a.GetGaps(), hasCommand) {
		printf(w, "\n")
	}
	printByCause(w, rest)
}

// mayLockOut reports whether the command that fixes this gap adds an ACL for "*". Such a command must be printed with a
// warning, because it can lock clients out: with allow.everyone.if.no.acl.found=true, a topic is open to everyone only
// while no ACL matches it.
func mayLockOut(gap *coordsvcv1.Gap) bool {
	return gap.GetMissingAcl().GetResourceName() == "*" && gap.GetCommand() != ""
}

// gapText describes something that coordsvc could not check. It uses the form "fact: cause", like the entries of the API's
// field not_seen.
func gapText(gap *coordsvcv1.Gap) string { return gap.GetFact() + ": " + gap.GetCause() }
