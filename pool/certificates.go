package pool

import (
	"context"
	"time"

	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// When a broker's certificate expires, new connections to that broker fail verification, but existing connections keep
// working. The pool's open connections therefore don't reveal the problem. So the code in this file opens a new connection
// to check a broker's certificate.

// warnOfCertificateEvery is the minimum time between two warnings about the certificate of a connected broker.
const warnOfCertificateEvery = 10 * time.Minute

// A handshake is a connection attempt whose only purpose is to check a broker's certificate. Concurrent calls of
// [Cluster.CheckCertificates] wait for the same attempt.
type handshake struct {
	*task

	err error // guarded by Cluster.mu
}

// CheckCertificates finds brokers whose open connections still work, but where a new connection would fail to verify the
// broker's certificate. If a broker's last known certificate has expired or was rejected, the pool dials that broker once,
// to see whether the certificate has been replaced. The result maps node ids to verification errors, and leaves out
// timeouts and other dial errors.
func (c *Cluster) CheckCertificates(ctx context.Context) map[int32]error {
	handshakes := c.beginHandshakes()
	for _, h := range handshakes {
		h.wait(ctx)
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	rejected := map[int32]error{}
	for node, h := range handshakes {
		// Only a failed verification shows that the certificate is at fault, so ignore other errors.
		if kafkaconn.FailedVerification(h.err) {
			rejected[node] = h.err
		}
	}

	return rejected
}

func (c *Cluster) beginHandshakes() map[int32]*handshake {
	c.mu.Lock()
	defer c.mu.Unlock()

	handshakes := map[int32]*handshake{}
	for _, b := range c.brokers {
		isInUse := !c.closed && b.open() > 0 && b.node.Load() >= 0
		if !isInUse || !b.dialer.DoubtsCertificate() {
			continue
		}

		if b.handshake == nil {
			b.handshake = &handshake{task: c.beginTask(func(*task) { c.runHandshake(b) })}
		}
		handshakes[b.node.Load()] = b.handshake
	}

	return handshakes
}

func (c *Cluster) runHandshake(b *broker) {
	cn, err := c.openTest(b.base, b)

	c.mu.Lock()
	defer c.mu.Unlock()

	b.handshake.err = err
	b.handshake = nil

	if err == nil {
		b.recovered = true
		b.health.dialSucceeded(cn.accepted)
		cn.Close()
	} else if kafkaconn.FailedVerification(err) {
		c.dialFailed(b, err, c.clock.now())
	}
}

// logCertificate logs a warning if a dial fails to verify the broker's certificate while older connections are still open.
// It is needed because [broker.logConnectFailure] doesn't warn about a broker that has working connections.
func (b *broker) logCertificate(err error) {
	if b.open() > 0 && kafkaconn.FailedVerification(err) && b.logRate.AllowEvery(warnOfCertificateEvery, "certificate") {
		b.log.Warn("the broker's certificate fails verification, so only the connections that are already open still work", "error", err.Error())
	}
}
