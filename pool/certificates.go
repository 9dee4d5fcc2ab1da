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

// CheckCertificates finds brokers whose open connections still work, but where a new connection would fail to verify the
// broker's certificate. If a broker's last known certificate has expired or was rejected, the pool dials that broker once,
// to see whether the certificate has been replaced. The result maps node ids to verification errors, and leaves out
// timeouts and other dial errors.
func (c *Cluster) CheckCertificates(ctx context.Context) map[int32]error {
	doubted := c.brokersWith(func(b *broker) bool { return b.open() > 0 && b.node.Load() >= 0 && b.dialer.DoubtsCertificate() })
	var handshakes []*task
	for _, b := range doubted {
		handshakes = append(handshakes, c.beginHandshake(b))
	}
	for _, h := range handshakes {
		h.wait(ctx)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	rejected := map[int32]error{}
	for _, b := range doubted {
		if b.hasError() && kafkaconn.FailedVerification(b.lastError.err) {
			rejected[b.node.Load()] = b.lastError.err
		}
	}
	return rejected
}

// beginHandshake opens a test connection to b, whose result becomes the broker's status. Concurrent calls share it.
func (c *Cluster) beginHandshake(b *broker) *task {
	c.mu.Lock()
	defer c.mu.Unlock()
	if b.handshake == nil && !c.closed {
		b.handshake = c.beginTask(func(*task) { c.runHandshake(b) })
	}
	return b.handshake
}

func (c *Cluster) runHandshake(b *broker) {
	// This ignores the pause after a refused login, or an expired certificate would go unnoticed. It costs at most one login,
	// because a handshake that gets that far ends the doubt.
	cn, err := c.connect(b.base, b, c.sight)

	c.mu.Lock()
	defer c.mu.Unlock()
	b.handshake = nil
	if err == nil {
		b.visitSucceeded()
		cn.Close()
	} else if b.base.Err() == nil {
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
