package service

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/pool"
)

// This file turns a result into an error if the pool has evidence against it: the result may come from the wrong cluster,
// or it comes from a broker with outdated metadata.

// findTrusted looks up the keys, and fails all of them if the bootstrap addresses lead to several clusters. Each batch
// checks its own broker, see [batch.received].
func (f *Finder) findTrusted(ctx context.Context, p *pending, keys []string) ([]Result, error) {
	find := f.byPartition.find // calls findEach for the keys that must be sent
	if !f.cluster.IsChecked() || f.cluster.SuspectsLag() || !f.hasFound.Load() {
		find = f.findFirst
	}
	results, err := find(ctx, p, keys)

	if e := f.MixedFailure(); e != nil {
		for i := range results {
			results[i] = Result{Key: keys[i], Err: e}
		}
	}
	return results, err
}

// findFirst is for the first calls, and for those that begin before the pool has compared the brokers. A long-running
// service does that in the background, but a command may exit right after its first lookup.
func (f *Finder) findFirst(ctx context.Context, p *pending, keys []string) ([]Result, error) {
	began := time.Now()
	results, err := f.byPartition.find(ctx, p, keys)
	hasResponse := slices.ContainsFunc(results, func(r Result) bool { return r.AnsweredBy != "" })
	if !hasResponse {
		return results, err
	}

	f.hasFound.Store(true)
	waiting := ctx
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4) // the rest is for repeating the lookup
		defer cancel()
	}
	f.cluster.CheckBootstrap(waiting)
	f.cluster.CheckOffsets(waiting)

	hasCoordinator := slices.ContainsFunc(results, func(r Result) bool { return r.Err == nil })
	if !hasCoordinator {
		return results, nil
	}
	lag, err := f.confirmLag(ctx, began)
	switch {
	case err != nil:
		return nil, err
	case lag != nil && !lag.IsConfirmed:
		return failCoordinators(results, lagFailure(lag)), nil
	default:
		return f.repeatDoubted(ctx, p, results, began, lag)
	}
}

// confirmLag is like [pool.Cluster.ConfirmLag], and may use all of the call's time. The error concerns the whole call.
func (f *Finder) confirmLag(ctx context.Context, since time.Time) (*pool.Lag, error) {
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(f.batchCtx, cancel)()
	if deadline, ok := ctx.Deadline(); ok { // a [waits.Limit] doesn't end at its deadline
		waiting, cancel = context.WithDeadline(waiting, deadline)
		defer cancel()
	}

	lag := f.cluster.ConfirmLag(waiting, since)
	switch {
	case lag != nil && f.batchCtx.Err() != nil:
		return nil, ErrFinderClosed
	case lag != nil && errors.Is(ctx.Err(), context.Canceled):
		return nil, ctx.Err()
	default:
		return lag, nil
	}
}

// failCoordinators replaces each coordinator in results with the error e.
func failCoordinators(results []Result, e *LookupError) []Result {
	for i, r := range results {
		if r.Err == nil {
			results[i] = Result{Key: r.Key, Err: e}
		}
	}
	return results
}

// lagFailure returns the error of a key that only a broker with outdated metadata has answered before the deadline.
func lagFailure(lag *pool.Lag) *LookupError {
	detail := "the broker at " + lag.Ahead + " reports newer metadata than the one at " + lag.Behind + ", but could not be asked in time"
	if lag.TimedOut != "" {
		detail += " (" + lag.TimedOut + ")"
	}
	e := Failure(ReasonMetadataOutdated, detail)
	e.Advise(suggest.Say("retry with ", suggest.Timeout, "; if the error persists, check the logs of both brokers"))
	return e
}

// repeatDoubted asks again for the coordinators that came from a connection that has turned out to be behind. The pool
// now lends a connection that is ahead, so this costs one round trip, even if the brokers were only an idle record apart.
// lag is a confirmed lag, or nil.
func (f *Finder) repeatDoubted(ctx context.Context, p *pending, results []Result, since time.Time, lag *pool.Lag) ([]Result, error) {
	usedAllTime := slices.ContainsFunc(results, func(r Result) bool { return r.Err != nil && r.Err.Retriable })
	if usedAllTime { // a repeat would fail, so it is only for brokers that still haven't caught up
		since = time.Now()
	}
	doubted := f.cluster.DoubtedSince(since)
	if lag != nil {
		doubted = append(doubted, lag.Behind)
	}

	var keys []string
	var places []int
	for i, r := range results {
		if r.Err == nil && slices.Contains(doubted, r.AnsweredBy) {
			keys = append(keys, r.Key)
			places = append(places, i)
		}
	}
	if keys == nil {
		return results, nil
	}

	repeated, err := f.byPartition.find(ctx, p, keys)
	if lag == nil {
		lag = f.cluster.ConnectedLag()
	}
	if lag != nil {
		f.failUnlessAhead(repeated, lag)
	}
	for i, r := range repeated {
		results[places[i]] = r
	}
	return results, err
}

// failUnlessAhead gives the error of a lag to the repeated lookups that no broker with newer metadata has answered.
func (f *Finder) failUnlessAhead(repeated []Result, lag *pool.Lag) {
	behind := f.cluster.StillBehind(lag)
	e := lagFailure(lag)
	for i, r := range repeated {
		hasTimedOut := r.Err != nil && r.Err.Reason == ReasonDeadlineExceeded
		isOld := r.Err == nil && slices.Contains(behind, r.AnsweredBy)
		if hasTimedOut || isOld {
			repeated[i] = Result{Key: r.Key, Err: e}
		}
	}
}

// MixedFailure returns the error of all lookups while the bootstrap addresses lead to several clusters, and otherwise nil.
func (f *Finder) MixedFailure() *LookupError {
	problem := f.cluster.Mixed()
	if problem == nil {
		return nil
	}
	e := Failure(ReasonMixedClusters, problem.Error())
	e.Happened, e.Do = "", "" // the problem has the cause and the advice
	return e
}

// OutdatedFailure returns the error that replaces a lease's coordinators if its broker has outdated metadata, and otherwise
// nil. Call it both before the request and after the response, because the broker may catch up in between.
func OutdatedFailure(lease *pool.Lease) *LookupError {
	if !lease.IsOutdated() {
		return nil
	}
	return Failure(ReasonMetadataOutdated, "another broker no longer lists the broker at "+lease.Addr()+", or has applied newer metadata")
}
