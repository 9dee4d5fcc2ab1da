package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// This file prints the explanations of many keys so that they fit on a screen.

// maxExplainedInFull is the number of keys up to which explain prints everything about each key.
const maxExplainedInFull = 20

// maxKeyInSummary is the length in bytes at which the summary cuts off a key.
const maxKeyInSummary = 120

// affectedKeysFilter selects the keys for which isAffected is true.
const affectedKeysFilter = `-o json | jq -r '.results[] | select(.explanation | .finding != "SERVING" or .advice != "") | .key'`

func isAffected(e *coordsvcv1.Explanation) bool {
	return e.GetFinding() != "SERVING" || e.GetAdvice() != ""
}

// notFound replaces the finding SERVING in the summary if the keys don't exist.
const notFound = "not found"

// findingsByUrgency lists the values of Explanation.finding, with the worst last. PARTITIONS_CHANGED is the worst, because
// the restart that other advice may lead to would lose offsets.
var findingsByUrgency = []string{
	notFound, "SERVING", "NOT_CHECKED", "NOT_ALLOWED", "TOPIC_MISSING", "BROKER_STARTING", "LOADING", "INVALID_ANSWER", "LISTENER_MISSING",
	"COMMITS_FAIL", "NOT_SERVING", "UNREACHABLE", "TOPIC_CANNOT_BE_CREATED", "NO_LEADER", "PARTITIONS_CHANGED",
}

// A problemKind is what the keys with the same problem have in common. It leaves out the cause, which often names the
// coordinator, so that an outage of many brokers is still one problem.
type problemKind struct{ finding, advice string }

// A sharedProblem is a problem and the keys that have it. Its example explains the first key, but prefers one that exists.
type sharedProblem struct {
	problemKind

	example *coordsvcv1.Explanation
	keys    []string
	damaged map[int32][]int32 // the partitions of the keys for which isInDamagedPartition is true, by leader
}

func isAbsent(e *coordsvcv1.Explanation) bool {
	return e.GetDescription() != nil && !e.GetDescription().GetExists()
}

// isInDamagedPartition reports whether a broker that seems healthy rejects the key's whole partition.
func isInDamagedPartition(e *coordsvcv1.Explanation) bool {
	p := e.GetPartition()
	isLeader := func(b *coordsvcv1.BrokerHealth) bool { return b.GetNodeId() == p.GetLeader() }
	return e.GetFinding() == "NOT_SERVING" && p.GetHealth() == "NOT_SERVED" && !slices.ContainsFunc(e.GetBrokerHealth(), isLeader)
}

// label returns what the heading says about the keys. The finding SERVING would read as healthy there.
func (p *sharedProblem) label() string {
	if p.finding == "SERVING" {
		return english.Form(len(p.keys), "needs", "need") + " attention"
	}
	return p.finding
}

// printDamaged names the damaged partitions of each broker, unless the example has named the only one.
func (p *sharedProblem) printDamaged(w io.Writer) {
	var parts []string
	var count int
	for _, leader := range slices.Sorted(maps.Keys(p.damaged)) {
		indexes := slices.Compact(slices.Sorted(slices.Values(p.damaged[leader])))
		parts = append(parts, fmt.Sprintf("%s on broker %d", nodesText(indexes), leader))
		count += len(indexes)
	}
	if count > 1 {
		printf(w, "The same applies to each of these %d partitions: %s.\n", count, strings.Join(parts, "; "))
	}
}

func (p *sharedProblem) urgency() int { return slices.Index(findingsByUrgency, p.finding) }

// sharedProblems returns each distinct problem once, with the worst last. Problems with the same advice are neighbors.
func sharedProblems(results []*coordsvcv1.CoordinatorResult) (list []*sharedProblem) {
	known := map[problemKind]*sharedProblem{}
	for _, result := range results {
		e := result.GetExplanation()
		if !isAffected(e) {
			continue
		}

		kind := problemKind{e.GetFinding(), e.GetAdvice()}
		if kind.finding == "NOT_ALLOWED" || isInDamagedPartition(e) { // the advice names the key, or its partition
			kind.advice = ""
		}
		if kind.finding == "SERVING" && isAbsent(e) {
			kind.finding = notFound
		}
		if known[kind] == nil {
			known[kind] = &sharedProblem{problemKind: kind, example: e, damaged: map[int32][]int32{}}
			list = append(list, known[kind])
		}
		if isAbsent(known[kind].example) && !isAbsent(e) {
			known[kind].example = e
		}
		if p := e.GetPartition(); isInDamagedPartition(e) {
			known[kind].damaged[p.GetLeader()] = append(known[kind].damaged[p.GetLeader()], p.GetPartition())
		}
		known[kind].keys = append(known[kind].keys, displayKey(keytext.Shorten(result.GetKey(), maxKeyInSummary)))
	}

	slices.SortStableFunc(list, func(a, b *sharedProblem) int {
		return cmp.Or(cmp.Compare(a.urgency(), b.urgency()), cmp.Compare(a.advice, b.advice), cmp.Compare(len(a.keys), len(b.keys)))
	})
	return list
}

// printExplanationSummary prints what coordsvc could not check, a line for the healthy keys, and then each problem once.
func printExplanationSummary(w io.Writer, t coordsvcv1.KeyType, results []*coordsvcv1.CoordinatorResult) {
	printed := once{}
	var gaps []*coordsvcv1.Gap
	for _, result := range results {
		gaps = append(gaps, newGaps(result.GetExplanation(), printed)...)
		if warning := printed.first(result.GetExplanation().GetPartition().GetWarning()); warning != "" {
			printf(w, "Warning: %s\n", warning)
		}
	}
	printGaps(w, gaps)
	printHealthyKeys(w, t, results)

	problems := sharedProblems(results)
	if problems != nil {
		fmt.Fprintln(w, "To list all affected keys, add: "+affectedKeysFilter)
	}
	for i, p := range problems {
		const maxNames = 3
		printf(w, "\n%s (%s): %s\n", english.Count(len(p.keys), keyNouns[t]), p.label(), english.Some(p.keys, maxNames, len(p.keys)))
		printf(w, "%s%s\n", english.Form(len(p.keys), "", "For example: "), p.example.GetMessage())

		nextHasSameAdvice := i+1 < len(problems) && problems[i+1].example.GetAdvice() == p.example.GetAdvice()
		if !nextHasSameAdvice {
			printAdvice(w, p.example, once{})
		}
		p.printDamaged(w)
	}
}

var keyNouns = map[coordsvcv1.KeyType]string{
	coordsvcv1.KeyType_GROUP:       "group",
	coordsvcv1.KeyType_TRANSACTION: "transactional id",
	coordsvcv1.KeyType_SHARE:       "share partition",
}

// printHealthyKeys prints one line for the keys without a problem, if there are any.
func printHealthyKeys(w io.Writer, t coordsvcv1.KeyType, results []*coordsvcv1.CoordinatorResult) {
	var healthy, unchecked, incomplete int
	var wasCutShort bool // and not merely by the size of the call, which a line of its own reports
	for _, result := range results {
		e := result.GetExplanation()
		if isAffected(e) {
			continue
		}
		healthy++
		if e.GetDescription().GetState() == "" && t != coordsvcv1.KeyType_SHARE { // share partitions have no state
			unchecked++
		} else if isIncomplete(e) {
			incomplete++
			wasCutShort = wasCutShort || hasGap(e, retryMoreTime) || hasGap(e, retryMoreMemory) || hasGap(e, retryLater)
		}
	}
	if healthy == 0 {
		return
	}

	printf(w, "%s of %s %s a working coordinator", english.Number(healthy), english.Count(len(results), keyNouns[t]), english.Form(healthy, "has", "have"))
	switch {
	case unchecked > 0:
		printf(w, ", but coordsvc could not check the state of %s.\n", english.Count(unchecked, keyNouns[t]))
	case wasCutShort:
		printf(w, ", but coordsvc could not finish the checks of %s.\n", english.Count(incomplete, keyNouns[t]))
	default:
		printf(w, " and no known problem.\n")
	}
}
