package console

import (
	"cmp"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

// A finding holds the console's wording for one status of a key, such as NO_LEADER. The API reports that status in
// Explanation.finding.
type finding struct {
	name  string
	state mark
	// These fields hold the words of a sentence about one key or several. In "The coordinator of orders is still loading",
	// prefix is "The coordinator of " and singularSuffix is " is still loading". For several keys, their count replaces the
	// key's name, and pluralSuffix replaces singularSuffix.
	prefix, singularSuffix, pluralSuffix string
}

const (
	noLeader    = "NO_LEADER"
	notAllowed  = "NOT_ALLOWED"
	unreachable = "UNREACHABLE"
	commitsFail = "COMMITS_FAIL"
	notChecked  = "NOT_CHECKED"
	serving     = "SERVING"

	topicIsMissing = "TOPIC_MISSING"

	// These four statuses exist only in the console. The API reports SERVING in each case, and findingOf derives the more
	// specific status from the details of the key and its partition.
	doesNotExist = "does not exist"
	hasProblem   = "has a problem"
	hasWarning   = "has a warning"
	notDescribed = "is not described"
)

// findings holds the wording for each status that a key can have. The lookup page shows the statuses in this order. The
// first entry is the fallback for any status that is not listed.
var findings = []finding{
	{"", mark{bad, "Not served"}, "", " is not served", " are not served"},
	{noLeader, mark{bad, "No coordinator"}, "", " has no coordinator", " have no coordinator"},
	{"TOPIC_CANNOT_BE_CREATED", mark{bad, "No coordinator"}, "", " has no coordinator", " have no coordinator"},
	{"LISTENER_MISSING", mark{bad, "No listener"}, "", " has no coordinator on this listener", " have no coordinator on this listener"},
	{topicIsMissing, mark{warn, "No topic yet"}, "", " has no coordinator yet", " have no coordinator yet"},
	{"BROKER_STARTING", mark{warn, "Starting"}, "", " has no coordinator yet", " have no coordinator yet"},
	{notAllowed, mark{locked, "Not allowed"}, "coordsvc is not allowed to see ", "", ""},
	{unreachable, mark{bad, "Unreachable"}, "coordsvc cannot reach the coordinator of ", "", ""},
	{"INVALID_ANSWER", mark{bad, "Invalid response"}, "Kafka returns an invalid response for ", "", ""},
	{"PARTITIONS_CHANGED", mark{bad, "Unexpected broker"}, "Kafka returns an unexpected coordinator for ", "", ""},
	{"LOADING", mark{warn, "Loading"}, "The coordinator of ", " is still loading", " is still loading"},
	{commitsFail, mark{warn, "Commits fail"}, "", " cannot commit", " cannot commit"},
	{hasProblem, mark{warn, "Has a problem"}, "", " has a coordinator, but needs attention", " have a coordinator, but need attention"},
	{doesNotExist, mark{warn, "Does not exist"}, "", " does not exist", " do not exist"},
	{notChecked, mark{warn, "Not checked"}, "coordsvc could not check ", "", ""},
	{notDescribed, mark{warn, "Not checked"}, "", " has a coordinator, but was not checked", " have a coordinator, but were not checked"},
	{hasWarning, mark{warn, "At risk"}, "", " is served, but at risk", " are served, but at risk"},
	{name: serving, state: mark{fine, "Found"}},
}

// works reports whether this finding confirms that the key is served, and reports no problem.
func (f finding) works() bool {
	return f.name == serving || f.name == hasWarning || f.name == notDescribed
}

func findingIndex(name string) int {
	return max(0, slices.IndexFunc(findings, func(f finding) bool { return f.name == name }))
}

// findingOf returns the finding to show for a result. It replaces SERVING with a more specific finding if the key doesn't
// exist, has a problem or a warning, or was not described. It replaces TOPIC_MISSING if coordsvc could not rule out that the
// key exists.
func findingOf(r *result) finding {
	name, d := r.GetExplanation().GetFinding(), r.GetExplanation().GetDescription()
	switch {
	case name == topicIsMissing && len(r.GetExplanation().GetGaps()) > 0: // the key may have a coordinator anyway
		name = notChecked
	case name != serving:
	case d != nil && !d.GetExists():
		name = doesNotExist
	case d.GetProblem() != "", r.GetExplanation().GetPartition().GetProblem() != "":
		name = hasProblem
	case missingDescription(r) != "":
		name = notDescribed
	case r.GetExplanation().GetPartition().GetWarning() != "":
		name = hasWarning
	}
	return findings[findingIndex(name)]
}

// missingDescription returns a clause such as "coordsvc could not check whether the key exists, and its state", or "" if
// the key's state is known or there is none to check.
func missingDescription(r *result) string {
	for _, gap := range r.GetExplanation().GetGaps() {
		if gap.GetKind() == "DESCRIPTION" && r.GetExplanation().GetDescription().GetState() == "" {
			return "coordsvc could not check " + gap.GetFact()
		}
	}
	return ""
}

// causeFor returns the text that says what is wrong with a key, or with each of count keys that have the same cause. The
// text doesn't repeat their names.
func (k *keyKind) causeFor(r *result, count int) string {
	e := r.GetExplanation()
	switch similar := e.GetDescription().GetSimilarKey(); {
	case findingOf(r).name == hasProblem && e.GetPartition().GetProblem() != "":
		return e.GetPartition().GetProblem()
	case findingOf(r).name == hasProblem:
		return sentence(english.Form(count, "The ", "Each ") + k.Noun + " " + e.GetDescription().GetProblem())
	case findingOf(r).name == hasWarning, findingOf(r).name == notDescribed:
		return e.GetPartition().GetWarning()
	case e.GetDescription().GetExistsAsOtherType():
		noun := k.other().Noun
		return english.Form(count, "A "+noun+" has this name. ", english.Capitalized(noun)+"s have these names. ") + e.GetCause()
	case findingOf(r).name == doesNotExist && similar != "":
		return "Did you mean " + shortName(similar).String() + "?"
	case findingOf(r).name == doesNotExist: // don't blame the spelling, because the service doesn't always check the other key type
		return cmp.Or(e.GetCause(), "Kafka returns a coordinator for any name, so make sure that you chose the right key type and cluster. "+
			"The key may also have expired because it wasn't used.")
	default:
		return e.GetCause()
	}
}

// other returns the key type that a user may have meant instead of k.
func (k *keyKind) other() *keyKind {
	if k == transactions {
		return groups
	}
	return transactions
}
