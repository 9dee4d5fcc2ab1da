package pool

import (
	"fmt"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// A dial may wait for DNS for longer than its callers wait for the dial. This file tells them why they got no connection.

const (
	// slowNameAfter is how long a dial may wait for DNS before errors say so.
	slowNameAfter = 25 * time.Millisecond
	// hedgeSlowNameAfter replaces hedgeAfter for a bootstrap address that is waiting for DNS.
	hedgeSlowNameAfter = 2 * slowNameAfter
)

// IsDNSFailure reports whether DNS did not answer, or not in time. It is false for a name that doesn't exist.
func IsDNSFailure(err error) bool { return dns.Failed(err) }

// slowName returns an error if the broker has no connection only because a dial is waiting for DNS, and otherwise nil.
// The name may also be that of a proxy, a token endpoint or a KDC. The caller holds the cluster's lock.
func (b *broker) slowName() *BrokerError {
	hasFailed := b.lastError != nil && b.health.failedDials > 0
	if b.dialing == 0 || b.open() > 0 || hasFailed {
		return nil
	}

	name, since := b.activity.resolving.Pending()
	if name == "" || time.Since(since) < slowNameAfter {
		return nil
	}

	if b.lastSlowName == nil || !b.lastSlowName.Time.Equal(since) {
		cause := fmt.Errorf("%w: %w", ErrStillConnecting, &dns.Error{Name: name})
		b.lastSlowName = newBrokerError(&Error{Kind: Unreachable, Addr: b.addr, Err: kafkaconn.Advise(cause, dns.Advice)}, since)
	}

	return b.lastSlowName
}

// dnsTrouble is like slowName, but also returns the error of a dial for which DNS has failed.
func (b *broker) dnsTrouble() *BrokerError {
	hasFailed := b.lastError != nil && b.health.failedDials > 0
	if hasFailed && b.open() == 0 && dns.Failed(b.lastError.err) {
		return b.lastError
	}

	return b.slowName()
}

// blameDNS adds to the error of a caller's context that DNS has kept the caller from getting a connection, if that is
// so. The caller holds c.mu.
func (c *Cluster) blameDNS(err error, want *Want) error {
	var causes kafkaconn.Causes
	for _, b := range c.candidates(want) {
		if !want.accepts(b) {
			continue
		}
		if b.open() > 0 {
			return err
		}

		if trouble := b.dnsTrouble(); trouble != nil {
			causes = append(causes, fmt.Errorf("%s: %s", b.addr, trouble.Cause))
		}
	}

	if causes == nil {
		return err
	}

	return fmt.Errorf("%w (%w)", err, causes)
}
