package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/suggestions"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

type explainCmd struct {
	Type   keyType `short:"t" default:"group" choices:"group,transaction,share" placeholder:"TYPE" help:"Type of the keys: group (the default), transaction or share."`
	Output string  `short:"o" enum:"table,json" default:"table" placeholder:"FORMAT" help:"table (the default), or json as in REST."`
	Strict bool    `help:"Also exit with 1 if a key does not exist or has a problem, if Kafka doesn't report its state, or if a check was cut short. Above 500 groups, make further calls to check their offsets."`

	Keys []string `arg:"" name:"key" help:"The keys. Pass - to read them from standard input, one per line."`

	clientFlags
}

// Help returns the text that kong shows under the usage.
func (explainCmd) Help() string {
	return `Examples:

    coordsvc explain orders
    coordsvc explain -t transaction -o json billing-1
    coordsvc explain --strict orders && echo healthy
    coordsvc keys -o name | coordsvc explain --strict -
    coordsvc explain - < groups.txt

The command checks the key's partition, asks the coordinator whether it serves the key, and describes the key. It also says why a client is stuck, if Kafka reports the cause. Above 20 keys, it prints each distinct problem once, with the worst last. It never creates an internal topic.

In an outage, read the keys from a file, because Kafka can't list those that have no coordinator.

Exit codes: 0 a coordinator serves every key; 1 a key is not served or cannot commit, or, with --strict, it does not exist, has a problem or could not be checked in full; 2 wrong usage; 3 the cluster or the service cannot be reached.`
}

// Run explains the keys.
func (c *explainCmd) Run(inv *invocation) error {
	keys, err := inv.inputKeys(c.Type, c.Keys)
	if err != nil {
		return err
	}
	printHints(inv.err, keys)

	var resp *coordsvcv1.FindCoordinatorsResponse
	var laterFailure error
	err = c.ask(inv, func(ctx context.Context, api client, timeout *durationpb.Duration) (err error) {
		explain := func(keys []string) (*coordsvcv1.FindCoordinatorsResponse, error) {
			return api.FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{KeyType: c.Type.api, Keys: keys, Timeout: timeout, Explain: true})
		}
		resp, err = explain(texts(keys))
		if err == nil && c.Strict {
			laterFailure = finishChecks(resp, explain, inv.err)
			return ctx.Err()
		}
		return err
	})
	if err != nil {
		return err
	}

	printWarning(inv.err, resp.GetWarning())
	printWarning(inv.err, listWarning(keys, resp.GetResults()))
	if err := inv.printList(c.Output, resp, nil, func(w io.Writer) { printExplanations(w, c.Type.api, resp.GetResults()) }); err != nil {
		return err
	}

	if c.Strict {
		if err := uncheckedFailure(c.Type.api, resp.GetResults(), laterFailure); err != nil {
			inv.hint.noteSuggestions(suggestions.OfError(laterFailure)) // err quotes that failure
			return err
		}
	}
	for _, result := range resp.GetResults() {
		if !c.passes(result.GetExplanation()) {
			return &failure{code: exitFailed} // the output says what is wrong
		}
	}
	return nil
}

// passes reports whether a key is healthy enough for the command to exit with 0. A coordinator must be serving the key.
// With --strict, the key must also exist, and neither the key nor its partition may have a problem. Warnings never make a
// key fail.
func (c *explainCmd) passes(e *coordsvcv1.Explanation) bool {
	served := e.GetFinding() == "SERVING"
	if !served || !c.Strict {
		return served
	}
	d := e.GetDescription()
	exists := d.GetState() != "" || c.Type.api == coordsvcv1.KeyType_SHARE // share partitions have no state to check, so assume that they exist
	return exists && d.GetProblem() == "" && e.GetPartition().GetProblem() == ""
}

func printExplanations(w io.Writer, t coordsvcv1.KeyType, results []*coordsvcv1.CoordinatorResult) {
	if len(results) > maxExplainedInFull {
		printExplanationSummary(w, t, results)
		return
	}

	printed := once{}
	for i, result := range results {
		if i > 0 {
			fmt.Fprintln(w)
		}
		printExplanation(w, result.GetExplanation(), printed)
	}
}

func printExplanation(w io.Writer, e *coordsvcv1.Explanation, printed once) {
	printf(w, "%s\n", e.GetMessage())
	printAdvice(w, e, printed)
	if warning := e.GetPartition().GetWarning(); warning != "" {
		printf(w, "Warning: %s\n", warning)
	}
	printDescription(w, e.GetDescription())

	if gaps := newGaps(e, printed); gaps != nil {
		fmt.Fprintln(w)
		printByCause(w, gaps)
		printGrants(w, gaps, printed)
	}

	p := e.GetPartition()
	if p == nil {
		return
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nPARTITION\tLEADER\tREPLICAS\tIN SYNC\tOFFLINE")
	printf(table, "%s\t%s\t%s\t%s\t%s\n", partitionName(p), leaderText(p), nodesText(p.GetReplicas()), nodesText(p.GetInSync()), offlineText(p))
	_ = table.Flush()
}

// printAdvice prints what to do about a key, except for the parts that were printed before.
func printAdvice(w io.Writer, e *coordsvcv1.Explanation, printed once) {
	if printed.first(e.GetAdvice()) != "" {
		printf(w, "%s\n", e.GetAdvice())
	}
	printCommand(w, printed.first(e.GetCommand()))
	for _, s := range e.GetSuggestions() {
		if s.GetPhrase() == "" { // the advice doesn't mention it
			printCommand(w, printed.first(wordsFor(s)))
		}
	}
	if last := e.GetLastResort(); last != nil && printed.first(lastResortText(last)) != "" {
		printf(w, "%s\n", lastResortText(last))
	}
}

// newGaps returns the gaps of an explanation that were not printed before.
func newGaps(e *coordsvcv1.Explanation, printed once) (gaps []*coordsvcv1.Gap) {
	for _, gap := range e.GetGaps() {
		if printed.first(gapText(gap)) != "" {
			gaps = append(gaps, gap)
		}
	}
	return gaps
}

// printDescription prints the state, topics and members of a key. It prints nothing if the key doesn't exist, because
// the explanation's message already says so.
func printDescription(w io.Writer, d *coordsvcv1.KeyDescription) {
	if !d.GetExists() {
		return
	}

	printf(w, "\nState: %s\n", cmp.Or(d.GetSummary(), d.GetState(), "not known"))
	if d.GetAssignor() != "" {
		printf(w, "Assignor: %s\n", displayKey(d.GetAssignor()))
	}
	if isGroup := d.GetType() != ""; isGroup && len(d.GetTopics()) > 0 { // a transaction's summary already names its topics
		printf(w, "Topics: %s\n", topicsText(d))
	}
	if len(d.GetMembers()) == 0 {
		return
	}

	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	work := "PARTITIONS"
	if d.GetType() == "streams" {
		work = "TASKS"
	}
	fmt.Fprintln(table, "\nCLIENT ID\tHOST\t"+work+"\tMEMBER")
	for _, m := range d.GetMembers() {
		printf(table, "%s\t%s\t%s\t%s\n", displayKey(m.GetClientId()), cmp.Or(m.GetHost(), none), workText(m), cmp.Or(m.GetInstanceId(), m.GetMemberId(), none))
	}
	if more := int(d.GetMemberCount()) - len(d.GetMembers()); more > 0 {
		printf(table, "and %s more\n", english.Number(more))
	}
	_ = table.Flush()
}

func topicsText(d *coordsvcv1.KeyDescription) string {
	var names []string
	for _, topic := range d.GetTopics() {
		names = append(names, displayKey(topic))
	}

	if d.GetMoreTopics() {
		return strings.Join(names, ", ") + " and others"
	}
	return strings.Join(names, ", ")
}

// workText returns the table cell that says how many partitions are assigned to a group member, or how many tasks in a
// streams group. The member's state, if any, follows in parentheses.
func workText(m *coordsvcv1.Member) string {
	if m.Partitions == nil {
		return none
	}
	text := strconv.Itoa(int(m.GetPartitions()))
	if m.GetState() != "" {
		text += " (" + strings.ToLower(m.GetState()) + ")"
	}
	return text
}
