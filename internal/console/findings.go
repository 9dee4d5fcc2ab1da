package console

import "slices"

// A finding has the console's words for one value of Explanation.finding.
type finding struct {
	name  string
	state mark
	// The sentence about keys with this finding is: before, the keys, and one or many.
	before, one, many string
}

const (
	noLeader    = "NO_LEADER"
	notAllowed  = "NOT_ALLOWED"
	unreachable = "UNREACHABLE"
	commitsFail = "COMMITS_FAIL"
	serving     = "SERVING"
)

// findings are in the order in which Find shows them. The first one stands for all that are not listed.
var findings = []finding{
	{"", mark{bad, "Not served"}, "", " is not served", " are not served"},
	{noLeader, mark{bad, "No coordinator"}, "", " has no coordinator", " have no coordinator"},
	{"TOPIC_CANNOT_BE_CREATED", mark{bad, "No coordinator"}, "", " has no coordinator", " have no coordinator"},
	{"LISTENER_MISSING", mark{bad, "No listener"}, "", " has no coordinator on this listener", " have no coordinator on this listener"},
	{"TOPIC_MISSING", mark{warn, "No topic yet"}, "", " has no coordinator yet", " have no coordinator yet"},
	{"BROKER_STARTING", mark{warn, "Starting"}, "", " has no coordinator yet", " have no coordinator yet"},
	{notAllowed, mark{locked, "Not allowed"}, "coordsvc is not allowed to see ", "", ""},
	{unreachable, mark{bad, "No response"}, "coordsvc cannot reach the coordinator of ", "", ""},
	{"INVALID_ANSWER", mark{bad, "Invalid response"}, "Kafka sends an invalid response for ", "", ""},
	{"PARTITIONS_CHANGED", mark{bad, "Wrong broker"}, "Kafka names the wrong coordinator for ", "", ""},
	{"LOADING", mark{warn, "Loading"}, "The coordinator of ", " is still loading", " is still loading"},
	{commitsFail, mark{warn, "Commits fail"}, "", " cannot commit", " cannot commit"},
	{name: serving, state: mark{fine, "Found"}},
}

func findingIndex(name string) int {
	return max(0, slices.IndexFunc(findings, func(f finding) bool { return f.name == name }))
}
