package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// keyWarning returns a warning if some keys look mistyped or badly copied, and otherwise "". If there are several
// warnings, it returns only the first.
func keyWarning(keys []askedKey) string {
	check := keytext.Warnings
	if keys[0].line > 0 {
		check = keytext.ListWarnings
	}
	warnings := check(texts(keys))
	if len(warnings) == 0 {
		return ""
	}

	first := keys[warnings[0].First]
	return first.place() + warnings[0].Text(first.key)
}

// listWarning returns a warning if a key that isn't known to exist looks like a list, such as "orders payments", and
// otherwise "". It also returns "" if the user has already seen a warning from [keyWarning].
func listWarning(keys []askedKey, results []*coordsvcv1.CoordinatorResult) string {
	if keyWarning(keys) != "" {
		return ""
	}

	for _, result := range results {
		w, ok := keytext.WarningAt([]string{result.GetKey()}, 0, result.GetExplanation().GetDescription().GetExists())
		if ok && w.Problem == keytext.ListProblem {
			return w.Text(result.GetKey())
		}
	}
	return ""
}

func printHints(w io.Writer, keys []askedKey) {
	for _, hint := range keyHints(keys) {
		fmt.Fprintln(w, "hint: "+hint)
	}
}

// keyHints returns hints about keys that are valid, but were probably given by mistake.
func keyHints(keys []askedKey) []string {
	var hints []string
	if slices.ContainsFunc(keys, func(k askedKey) bool { return k.key == "" }) {
		hints = append(hints, "one of the keys is empty; is a shell variable unset?")
	}
	for _, id := range coordinatorIDs(keys) {
		hints = append(hints, coordinatorIDHint(id))
	}
	return hints
}

// coordinatorIDs returns the distinct keys that look like a node id copied by mistake from a Kafka client's log. Clients
// log a coordinator as 2147483647 minus the broker's id. The result has at most maxBadKeys entries.
func coordinatorIDs(keys []askedKey) []int {
	var ids []int
	for _, k := range keys {
		n, err := strconv.Atoi(k.key)
		if err == nil && keytext.CoordinatorIDHint(n) != "" && !slices.Contains(ids, n) {
			ids = append(ids, n)
		}
		if len(ids) == maxBadKeys {
			break
		}
	}
	return ids
}

func coordinatorIDHint(id int) string { return keytext.CoordinatorIDHint(id) + ", not a key" }

// withBrokerFlag names --broker in an error about a node id, and returns any other error unchanged. callFailure can't add
// the flag, because it also serves commands that take node ids without a flag, such as "ok-to-stop 2".
func withBrokerFlag(err error) error {
	if wrongField(err) == "node_ids" {
		return fmt.Errorf("--broker: %w", callFailure(err))
	}
	return err
}

// printBrokerHints prints a hint for each node id that seems to be copied from a Kafka client's log. Clients log a
// coordinator as 2147483647 minus the broker's id, so 2147483645 means broker 2.
func printBrokerHints(w io.Writer, nodes []int32) {
	for _, node := range nodes {
		if hint := keytext.CoordinatorIDHint(int(node)); hint != "" {
			fmt.Fprintln(w, "hint: "+hint)
		}
	}
}
