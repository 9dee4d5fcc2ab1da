package pool

import (
	"fmt"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// A caller that is waiting for a connection may time out while the dial is still waiting for DNS. This file makes the
// caller's error say that DNS was the cause.

const (
	// slowDNSAfter is how long a dial may wait for DNS before the pool names DNS as the cause in its errors.
	slowDNSAfter = 25 * time.Millisecond
	// hedgeSlowDNSAfter is how long a dial to a bootstrap address may wait for DNS before the pool dials another address
	// too. If a dial is slow for any other reason, the pool waits for hedgeAfter, which is longer.
	hedgeSlowDNSAfter = 2 * slowDNSAfter
)

// IsDNSFailure reports whether err means that DNS failed or did not answer in time. It is false for a name that doesn't
// exist.
func IsDNSFailure(err error) bool { return dns.Failed(err) }

// slowDNSError returns an error if the broker has no connection only because a dial has been waiting for DNS for at least
// slowDNSAfter. Otherwise it returns nil. The dial may be resolving the name of the broker, a proxy, a token endpoint or a
// KDC. The caller holds the cluster's lock.
func (b *broker) slowDNSError() *BrokerError {
	hasFailed := b.lastError != nil && b.health.failedDials > 0
	if b.dialing == 0 || b.open() > 0 || hasFailed {
		return nil
	}

	name, since := b.activity.resolving.Pending()
	if name == "" || time.Since(since) < slowDNSAfter {
		return nil
	}

	if b.lastSlowDNSError == nil || !b.lastSlowDNSError.Time.Equal(since) {
		cause := fmt.Errorf("%w: %w", ErrStillConnecting, &dns.Error{Name: name})
		b.lastSlowDNSError = newBrokerError(&Error{Kind: Unreachable, Addr: b.addr, Err: kafkaconn.Advise(cause, dns.Advice.Text)}, since)
	}

	return b.lastSlowDNSError
}

// dnsError returns an error if DNS is the reason why the broker has no connection, and otherwise nil. Either the last dial
// has failed because of DNS, or a dial is still waiting for DNS (see slowDNSError).
func (b *broker) dnsError() *BrokerError {
	hasFailed := b.lastError != nil && b.health.failedDials > 0
	if hasFailed && b.open() == 0 && dns.Failed(b.lastError.err) {
		return b.lastError
	}

	return b.slowDNSError()
}

// addDNSCause takes the context error that ended a wait for a connection. If DNS has kept the pool from
// connecting to the wanted brokers, it returns that error with the DNS errors added. Otherwise it returns
// the error unchanged. The caller holds c.mu.
func (c *Cluster) addDNSCause(err error, want *Want) error {
	var causes kafkaconn.Causes
	for _, b := range c.candidates(want) {
		if !want.accepts(b) {
			continue
		}
		if b.open() > 0 {
			return err
		}

		if trouble := b.dnsError(); trouble != nil {
			causes = append(causes, fmt.Errorf("%s: %s", b.addr, trouble.Cause))
		}
	}

	if causes == nil {
		return err
	}

	return fmt.Errorf("%w (%w)", err, causes)
}
