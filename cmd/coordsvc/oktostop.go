package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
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
		err = printStop(inv.out, c.Brokers, resp)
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

func printStop(w io.Writer, brokers []int32, resp *coordsvcv1.OkToStopResponse) error {
	fmt.Fprintln(w, displayText(resp.GetMessage()))
	if resp.GetAdvice() != "" {
		fmt.Fprintln(w, displayText(resp.GetAdvice()))
	}
	rows := stopRows(resp.GetPartitions())
	if len(rows) == 0 {
		return nil
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	noun, verb := "BROKER", "STOPS"
	if len(brokers) > 1 {
		noun, verb = "BROKERS", "STOP"
	}
	fmt.Fprintf(table, "\nIF %s %s %s\tPARTITIONS\tGROUPS\tTRANSACTIONAL IDS\t\n", noun, nodesText(brokers), verb)
	for _, r := range rows {
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%s\n", r.what, len(r.partitions), r.groups, r.transactions, r.names())
	}
	return table.Flush()
}

// A stopRow counts partitions that have the same fate and the same next leader.
type stopRow struct {
	what                 string
	fate                 coordsvcv1.Fate
	next                 int32
	partitions           []string
	groups, transactions uint32
}

// stopRows returns the worst fate first.
func stopRows(partitions []*coordsvcv1.KeyPartition) []*stopRow {
	rows := map[string]*stopRow{}
	for _, p := range partitions {
		var what string
		switch p.GetFate() {
		case coordsvcv1.Fate_NO_COORDINATOR:
			what = "NO COORDINATOR"
		case coordsvcv1.Fate_COMMITS_FAIL:
			what = "COMMITS FAIL"
		case coordsvcv1.Fate_MOVES:
			what = fmt.Sprintf("broker %d takes over", p.GetNextLeader())
		default:
			what = "no change"
		}
		r := rows[what]
		if r == nil {
			r = &stopRow{what: what, fate: p.GetFate(), next: p.GetNextLeader()}
			rows[what] = r
		}
		r.partitions = append(r.partitions, fmt.Sprintf("%s-%d", p.GetTopic(), p.GetPartition()))
		if p.GetKeyType() == coordsvcv1.KeyType_TRANSACTION {
			r.transactions += p.GetKeys()
		} else {
			r.groups += p.GetKeys()
		}
	}
	return slices.SortedFunc(maps.Values(rows), func(a, b *stopRow) int {
		return cmp.Or(-cmp.Compare(a.fate, b.fate), cmp.Compare(a.next, b.next))
	})
}

// names lists the partitions for which something fails.
func (r *stopRow) names() string {
	const most = 3
	if r.fate != coordsvcv1.Fate_NO_COORDINATOR && r.fate != coordsvcv1.Fate_COMMITS_FAIL {
		return ""
	}
	text := strings.Join(r.partitions[:min(most, len(r.partitions))], ", ")
	if more := len(r.partitions) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
