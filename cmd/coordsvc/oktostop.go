package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/english"
)

type okToStopCmd struct {
	lookupSettings

	Wait   time.Duration `placeholder:"TIME" help:"Repeat the question until the brokers have been safe to stop for 30 seconds in a row, at most for this time."`
	Output string        `short:"o" enum:"table,json" default:"table" placeholder:"FORMAT" help:"table, or json as GET /v1/brokers:okToStop returns it. Default: table."`

	Brokers []int32 `arg:"" name:"broker" help:"Node ids of the brokers that are to stop at the same time."`
}

// Help is shown by kong under the usage.
func (okToStopCmd) Help() string {
	return `With --wait, the command is the gate of a rolling restart: it ends with 0 when the next broker may stop.

Examples:

    coordsvc ok-to-stop --kafka-brokers kafka-1.example:9092 2
    for b in 1 2 3; do coordsvc ok-to-stop $b --wait 10m && restart $b || break; done

Exit codes: 0 safe; 1 not safe, or not safe before the end of --wait; 2 wrong usage, such as a broker that is already down; 3 the cluster cannot be reached.`
}

const (
	// safeFor is how long a verdict must have been SAFE before --wait ends. Leaders and
	// replicas need some seconds to settle after a restart.
	safeFor = 30 * time.Second
	// askEvery is the time between two questions of --wait.
	askEvery = 3 * time.Second
)

// Run asks once, or until the brokers may stop.
func (c *okToStopCmd) Run(inv *invocation) error {
	if c.Wait < 0 {
		return failf(exitUsage, "--wait is %s; it must be greater than zero", c.Wait)
	}
	var resp *coordsvcv1.OkToStopResponse
	err := c.ask(inv, func(ctx context.Context, api client, timeout *durationpb.Duration) (err error) {
		gate := stopGate{
			ask: func() (*coordsvcv1.OkToStopResponse, error) {
				return api.OkToStop(ctx, &coordsvcv1.OkToStopRequest{NodeIds: c.Brokers, Timeout: timeout})
			},
			progress: inv.err,
		}
		if c.Wait == 0 {
			resp, err = gate.ask()
			return err
		}
		resp, err = gate.wait(ctx, c.Wait)
		return err
	})
	if err != nil {
		return err
	}
	if c.Output == "json" {
		err = printJSON(inv.out, resp)
	} else {
		err = printStop(inv.out, resp)
		printNotSeen(inv.err, resp.GetNotSeen())
	}
	if err != nil {
		return outputFailure(err)
	}
	if resp.GetVerdict() != coordsvcv1.OkToStopResponse_SAFE {
		return &failure{code: exitFailed} // the output says why
	}
	return nil
}

// stopGate repeats a question until the answer has been SAFE for some time.
type stopGate struct {
	ask      func() (*coordsvcv1.OkToStopResponse, error)
	progress io.Writer
}

// wait returns the last answer. While brokers restart, a question may fail. So an error
// only counts if it is about the question itself, or if the time is over.
func (g *stopGate) wait(ctx context.Context, limit time.Duration) (*coordsvcv1.OkToStopResponse, error) {
	end := time.Now().Add(limit)
	var safeSince time.Time
	var last string
	for {
		resp, err := g.ask()
		now := time.Now()
		state := resp.GetMessage()
		switch {
		case err != nil && !mayPass(err):
			return nil, err
		case err != nil:
			state, safeSince = lookupFailure(err).Error(), time.Time{}
		case resp.GetVerdict() != coordsvcv1.OkToStopResponse_SAFE:
			safeSince = time.Time{}
		case safeSince.IsZero():
			safeSince = now
		}
		if !safeSince.IsZero() && now.Sub(safeSince) >= safeFor {
			return resp, nil
		}
		if state != last {
			fmt.Fprintln(g.progress, now.Format(time.TimeOnly)+" "+displayText(state))
			last = state
		}
		if now.Add(askEvery).After(end) {
			if err == nil && !safeSince.IsZero() {
				err = failf(exitFailed, "the brokers were safe to stop for %s, not for %s, when --wait ended", now.Sub(safeSince).Round(time.Second), safeFor)
			}
			return resp, err
		}
		select {
		case <-time.After(askEvery):
		case <-ctx.Done():
			return nil, errInterrupted
		}
	}
}

func printStop(w io.Writer, resp *coordsvcv1.OkToStopResponse) error {
	out := bufio.NewWriter(w)
	fmt.Fprintln(out, displayText(resp.GetMessage()))
	if resp.GetAdvice() != "" {
		fmt.Fprintln(out, displayText(resp.GetAdvice()))
	}
	for _, reason := range resp.GetReasons() {
		if reason.GetVerdict() != resp.GetVerdict() { // the message has the others
			fmt.Fprintln(out, "Also: "+displayText(reason.GetMessage())+".")
		}
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if nodes := resp.GetNodeIds(); len(resp.GetOutcomes()) > 0 {
		fmt.Fprintf(table, "\nIF %s %s %s\tPARTITIONS\tGROUPS\tTRANSACTIONAL IDS\t\n",
			english.Form(len(nodes), "BROKER", "BROKERS"), nodesText(nodes), english.Form(len(nodes), "STOPS", "STOP"))
	}
	for _, o := range resp.GetOutcomes() {
		what, names := outcomeTexts(o)
		fmt.Fprintf(table, "%s\t%d\t%s\t%s\t%s\n", what, len(o.GetPartitions()),
			keysText(o, coordsvcv1.KeyType_GROUP, o.GetGroups()), keysText(o, coordsvcv1.KeyType_TRANSACTION, o.GetTransactionalIds()), displayText(names))
	}
	return cmp.Or(table.Flush(), out.Flush())
}

// outcomeTexts returns what happens, and the first partitions if they fail.
func outcomeTexts(o *coordsvcv1.StopOutcome) (what, names string) {
	const maxNames = 3
	all := o.GetPartitions()
	names = strings.Join(all[:min(maxNames, len(all))], ", ")
	if more := len(all) - maxNames; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	switch o.GetFate() {
	case coordsvcv1.Fate_NO_COORDINATOR:
		return "NO COORDINATOR", names
	case coordsvcv1.Fate_COMMITS_FAIL:
		return "COMMITS FAIL", names
	case coordsvcv1.Fate_MOVES:
		return fmt.Sprintf("broker %d takes over", o.GetNextLeader()), ""
	default:
		return "no change", ""
	}
}

// keysText returns the number of keys of a type, and marks it if it may be too low.
func keysText(o *coordsvcv1.StopOutcome, t coordsvcv1.KeyType, n uint32) string {
	switch {
	case !slices.Contains(o.GetNotCounted(), t):
		return fmt.Sprint(n)
	case n == 0:
		return none
	default:
		return fmt.Sprintf("%d+", n)
	}
}
