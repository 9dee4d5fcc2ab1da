package main

import (
	"cmp"
	"io"
	"slices"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// This file makes "explain --strict" pass only what it has checked.

// These are the values of Gap.retry.
const (
	retryMoreTime   = "MORE_TIME"
	retryMoreMemory = "MORE_MEMORY"
	retryFewerKeys  = "FEWER_KEYS"
	retryLater      = "LATER"
)

// keysPerFullCheck is the most keys for which the service checks pending offsets in one call.
const keysPerFullCheck = 500

func hasGap(e *coordsvcv1.Explanation, retry string) bool {
	return slices.ContainsFunc(e.GetGaps(), func(gap *coordsvcv1.Gap) bool { return gap.GetRetry() == retry })
}

// isIncomplete reports whether another call could check more about the key.
func isIncomplete(e *coordsvcv1.Explanation) bool {
	return hasTimedOut(e) || slices.ContainsFunc(e.GetGaps(), func(gap *coordsvcv1.Gap) bool { return gap.GetRetry() != "" })
}

func hasTimedOut(e *coordsvcv1.Explanation) bool {
	return e.GetFinding() == "NOT_CHECKED" || hasGap(e, retryMoreTime)
}

// finishChecks explains the keys again that lack a check because the call was too large, and puts the new results into all.
// It makes one call at a time, because the checks compete with the groups' heartbeats. It stops after a call that fails or
// runs out of time, and returns the error of a call that has failed.
func finishChecks(all *coordsvcv1.FindCoordinatorsResponse, explain func([]string) (*coordsvcv1.FindCoordinatorsResponse, error), terminal io.Writer) error {
	results := all.GetResults()
	var lacking []int
	for i, result := range results {
		if hasGap(result.GetExplanation(), retryFewerKeys) {
			lacking = append(lacking, i)
		}
	}

	progress := newProgress(terminal, isTerminal(terminal), len(results))
	done := len(results) - len(lacking)
	for places := range slices.Chunk(lacking, keysPerFullCheck) {
		keys := make([]string, len(places))
		for n, i := range places {
			keys[n] = results[i].GetKey()
		}

		clearLine := progress.showWhileWaiting(done, 0)
		resp, err := explain(keys)
		clearLine()
		if err != nil {
			return err
		}

		replaceResults(all, places, resp)
		done += len(places)
		if slices.ContainsFunc(resp.GetResults(), func(r *coordsvcv1.CoordinatorResult) bool { return hasTimedOut(r.GetExplanation()) }) {
			break
		}
	}
	return nil
}

// replaceResults puts the results of a later call at their places in all. A check that was cut short doesn't replace a
// result that shows a problem.
func replaceResults(all *coordsvcv1.FindCoordinatorsResponse, places []int, later *coordsvcv1.FindCoordinatorsResponse) {
	all.Warning = cmp.Or(all.Warning, later.Warning)
	for n, result := range later.GetResults() {
		before := all.GetResults()[places[n]].GetExplanation()
		after := result.GetExplanation()
		foundProblem := isAffected(after) && after.GetFinding() != "NOT_CHECKED"
		if isAffected(before) && isIncomplete(after) && !foundProblem {
			continue
		}

		all.Results[places[n]] = result
		if result.GetError() != nil { // the earlier result had a coordinator
			all.Failed++
		}
	}
}

// uncheckedFailure returns an error that counts the keys whose checks are incomplete, or nil if there are none. callErr is
// the error that ended the calls, or nil.
func uncheckedFailure(t coordsvcv1.KeyType, results []*coordsvcv1.CoordinatorResult, callErr error) error {
	var unchecked int
	var lacksTime, lacksMemory bool
	for _, result := range results {
		e := result.GetExplanation()
		if isIncomplete(e) {
			unchecked++
		}
		lacksTime = lacksTime || hasTimedOut(e)
		lacksMemory = lacksMemory || hasGap(e, retryMoreMemory)
	}
	if unchecked == 0 {
		return nil
	}

	advice := "try again"
	if lacksTime {
		advice = "try again with a longer --timeout, or with fewer keys"
	}
	if lacksMemory {
		advice = "raise limits.max-calls-memory, and " + advice
	}

	cause := ""
	if callErr != nil {
		cause = ", because a call failed (" + callFailure(callErr).Error() + ")"
	}
	return failf(exitFailed, "%s of %s could not be checked in full%s; %s", english.Number(unchecked), english.Count(len(results), keyNouns[t]), cause, advice)
}
