package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

type watchCmd struct {
	lookupSettings

	Type        keyType       `short:"t" default:"group" choices:"group,transaction,share" placeholder:"TYPE" help:"What the keys name: group, transaction or share. Default: group."`
	UntilStable time.Duration `placeholder:"TIME" help:"End when every key has had the same coordinator for this time. Default: watch until Ctrl-C."`

	Keys []string `arg:"" name:"key" help:"The keys. - reads more from standard input, one a line."`
}

// Help is shown by kong under the usage.
func (watchCmd) Help() string {
	return `The command never creates an internal topic.

Examples:

    coordsvc watch --kafka-brokers kafka-1.example:9092 orders payments
    coordsvc watch --kafka-brokers kafka-1.example:9092 --until-stable 30s orders

Exit codes: 0 stable; 2 wrong usage; 130 Ctrl-C.`
}

// Run watches until the keys are stable, or until Ctrl-C.
func (c *watchCmd) Run(inv *invocation) error {
	if c.UntilStable < 0 {
		return failf(exitUsage, "--until-stable is %s; it must be greater than zero", c.UntilStable)
	}
	keys, err := inv.inputKeys(c.Type, c.Keys)
	if err != nil {
		return err
	}
	printHints(inv.err, keys)
	return c.ask(inv, func(ctx context.Context, api client, timeout *durationpb.Duration) error {
		w := watcher{out: inv.out, last: make(map[string]string, len(keys)), lookUp: func() ([]*coordsvcv1.CoordinatorResult, error) {
			resp, err := api.FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{
				KeyType: c.Type.api, Keys: texts(keys), Timeout: timeout, ReadOnly: true,
			})
			return resp.GetResults(), err
		}}
		return w.run(ctx, c.UntilStable)
	})
}

// watcher prints the coordinators of keys whenever they change.
type watcher struct {
	lookUp      func() ([]*coordsvcv1.CoordinatorResult, error)
	out         io.Writer
	last        map[string]string // by key
	lastFailure string            // of the last call, or ""
}

// watchEvery is the time between two lookups.
const watchEvery = time.Second

// run returns nil once every key has had the same coordinator for the time stable, which is
// 0 for never.
func (w *watcher) run(ctx context.Context, stable time.Duration) error {
	var since time.Time // of the last change, or of the last lookup without a coordinator
	for {
		results, err := w.lookUp()
		now := time.Now()
		if ctx.Err() != nil {
			return errInterrupted
		}
		if err != nil && !mayPass(err) {
			return err
		}
		settled := err == nil
		w.showFailure(now, err)
		for _, result := range results {
			changed := w.show(now, result.GetKey(), resultText(result))
			settled = settled && !changed && result.GetCoordinator() != nil
		}
		if !settled || since.IsZero() {
			since = now
		}
		if stable > 0 && settled && now.Sub(since) >= stable {
			return nil
		}
		select {
		case <-time.After(watchEvery):
		case <-ctx.Done():
			return errInterrupted
		}
	}
}

// show prints what is known about a key if it has changed.
func (w *watcher) show(now time.Time, key, text string) (changed bool) {
	if w.last[key] == text {
		return false
	}
	w.last[key] = text
	fmt.Fprintf(w.out, "%s  %s  %s\n", now.Format(time.TimeOnly), displayKey(key), displayText(text))
	return true
}

// showFailure prints the error of a whole call, unless the call before had the same one.
func (w *watcher) showFailure(now time.Time, err error) {
	if err == nil {
		w.lastFailure = ""
	} else if text := lookupFailure(err).Error(); text != w.lastFailure {
		w.lastFailure = text
		fmt.Fprintf(w.out, "%s  %s\n", now.Format(time.TimeOnly), text)
	}
}

func resultText(result *coordsvcv1.CoordinatorResult) string {
	if e := result.GetError(); e != nil {
		return e.GetReason()
	}
	c := result.GetCoordinator()
	return broker{c.GetNodeId(), net.JoinHostPort(c.GetHost(), strconv.Itoa(int(c.GetPort())))}.String()
}
