package service

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/pool"
)

// This file turns a result into an error if the pool has evidence against it: the result may come from the wrong cluster,
// or it comes from a broker with outdated metadata.

// findTrusted looks up the keys, and fails all of them if the bootstrap addresses lead to several clusters. Each batch
// checks its own broker, see [batch.received].
func (f *Finder) findTrusted(ctx context.Context, p *pending, keys []string) ([]Result, error) {
	find := f.findFirst
	select {
	case <-f.checked:
		find = f.byPartition.find // calls findEach for the keys that must be sent
	default:
	}
	results, err := find(ctx, p, keys)

	if e := f.mixedFailure(); e != nil {
		for i := range results {
			results[i] = Result{Key: keys[i], Err: e}
		}
	}
	return results, err
}

// findFirst is for the calls that begin before the pool has compared the bootstrap addresses. A long-running service does
// that in the background, but a command may exit right after its first lookup.
func (f *Finder) findFirst(ctx context.Context, p *pending, keys []string) ([]Result, error) {
	results, err := f.byPartition.find(ctx, p, keys)
	hasResponse := slices.ContainsFunc(results, func(r Result) bool { return r.AnsweredBy != "" })
	if !hasResponse {
		return results, err
	}

	f.awaitBootstrapCheck(ctx)
	if f.outdatedFailureOf(results) != nil {
		return f.byPartition.find(ctx, p, keys) // the pool now prefers other brokers
	}
	return results, nil
}

// awaitBootstrapCheck lets the pool notice that the bootstrap addresses lead to different clusters, or that a broker is
// cut off from the controllers. The check runs once for all calls, so a call that can't wait doesn't end it for the others.
func (f *Finder) awaitBootstrapCheck(ctx context.Context) {
	f.startCheck.Do(func() { go f.checkBootstrap() })

	var outOfTime <-chan time.Time
	if deadline, ok := ctx.Deadline(); ok {
		outOfTime = time.After(time.Until(deadline) * 3 / 4) // the rest is for repeating the lookup
	}
	select {
	case <-f.checked:
	case <-outOfTime:
	case <-ctx.Done():
	}
}

// checkBootstrap runs the pool's check, and then closes f.checked. The pool gives up on a silent address by itself, so the
// limit here is for a broker that returns coordinators but no Metadata. Closing the Finder doesn't end the check, or the
// waiting calls would return unchecked results. Closing the cluster does.
func (f *Finder) checkBootstrap() {
	defer close(f.checked)

	const steps = 16 // the longest check has about this many requests in a row, each about as quick as a dial
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second+steps*f.cluster.DialTime())
	defer cancel()
	f.cluster.CheckBootstrap(ctx)
}

// Distrust returns the error that [Finder.Find] would give instead of these results of [Finder.FindOn], or nil.
func (f *Finder) Distrust(results []Result) *LookupError {
	return cmp.Or(f.mixedFailure(), f.outdatedFailureOf(results))
}

// mixedFailure returns an error if the bootstrap addresses lead to several clusters. If they have all moved to another
// cluster, there is no error, because the pool stays with the cluster that the user had named.
func (f *Finder) mixedFailure() *LookupError {
	for _, problem := range f.cluster.AddressProblems() {
		if problem.Kind == pool.MixedClusters && !problem.Moved {
			e := Failure(ReasonMixedClusters, problem.Error())
			e.Happened, e.Do = "", "" // the problem has the cause and the advice
			return e
		}
	}
	return nil
}

// outdatedFailure returns an error if the broker at addr has outdated metadata, see [pool.Cluster.Outdated].
func (f *Finder) outdatedFailure(addr string) *LookupError {
	if !slices.Contains(f.cluster.Outdated(), addr) {
		return nil
	}
	return Failure(ReasonMetadataOutdated, "another broker no longer lists the broker at "+addr+", or has applied newer metadata")
}

// outdatedFailureOf returns an error if any of the coordinators comes from a broker with outdated metadata.
func (f *Finder) outdatedFailureOf(results []Result) *LookupError {
	for i := range results {
		if e := f.outdatedFailure(results[i].AnsweredBy); e != nil && results[i].Err == nil {
			return e
		}
	}
	return nil
}
