package kafkaconn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file decides whether a server that has not responded to ApiVersions is older than Kafka 0.10. A lost connection,
// a paused broker and a load balancer without a backend all look just like such an old broker, so only a response can
// prove that a broker is old.

// GuessedFor is how long the Dialer normally relies on a guess that a server is older than Kafka 0.10 (see
// [negotiation.guess]). The guess may be wrong, so the time is short. Connections that are based on the guess also expire
// after this time (see [Versions.Guessed]).
const GuessedFor = 20 * time.Second

var (
	// errAgeUnproven means that the server responded to Metadata v0, but not to v1. Either the server is older than Kafka
	// 0.10, or the connection was lost by chance. The negotiation handles this error itself, by opening a new connection and
	// guessing that the server is old.
	errAgeUnproven = errors.New("the server responds only to Metadata v0")

	errAPIVersionsLost = Advise(errors.New("the broker runs Kafka 0.10 or later, but ApiVersions requests get no response"),
		"if this persists, check that any proxy in front of the broker forwards ApiVersions")
)

// proveAge checks whether a server that ignored ApiVersions is older than Kafka 0.10. If it is, proveAge returns the
// pseudo-version noAPIVersions. If the server is newer, proveAge tries ApiVersions v0 once more, and returns 0 on success.
//
// A server proves that it is old by answering a Metadata v1 request in the v0 format (see ageProof). FindCoordinator would
// be an unsafe test, because it can create a topic.
func (n *negotiation) proveAge(ctx context.Context, c *Conn) (kafkawire.Version, error) {
	c.versions = &assumedVersions
	c.maxFrame = maxFrame // Metadata v0 always lists all topics, so the response may be large

	// First check with Metadata v0 that the server is up. An old server may hang up on the Metadata v1 request below, and
	// that alone would look like an outage.
	if _, err := c.Brokers(ctx); err != nil {
		return 0, asNotKafka(err)
	}

	for _, silent := range n.silent {
		if silent.respondsLate() {
			return 0, &Error{Kind: Timeout, Addr: c.addr, Op: "ApiVersions", Err: Advise(fmt.Errorf("the broker is slow: it responded only after %s", c.cfg.DialTimeout),
				"check its load, look for "+limitThatDelays+", or raise kafka.dial-timeout")}
		}
	}

	var proof ageProof
	err := c.call(ctx, new(kafkawire.MetadataRequest), &proof, 1)
	if n.mayBeOld(c, err) {
		if KindOf(err) == Timeout {
			n.silent = append(n.silent, c)
		}
		return 0, errAgeUnproven
	}
	if err != nil || proof.isOld {
		return noAPIVersions, err
	}

	c.versions = &Versions{}
	c.maxFrame = maxFrameUnproven
	answered, err := n.askForAPIs(ctx, c, 0)
	if n.mayBeOld(c, err) {
		return 0, &Error{Kind: Unreachable, Addr: c.addr, Op: "ApiVersions", Err: errAPIVersionsLost}
	}
	return answered, err
}

// guess returns the pseudo-version to remember for a server that seems older than Kafka 0.10, but has not proved it. The
// Dialer forgets guessedNoAPIVersions soon (see [GuessedFor]), and remembers noAPIVersions for longer.
func (n *negotiation) guess() kafkawire.Version {
	if len(n.silent) > 0 && n.d.learned.wasOld() {
		// The previous negotiation also found the server to be old. Remember that for longer this time, because the server
		// lets requests time out, so every new negotiation would delay lookups by seconds.
		return noAPIVersions
	}
	return guessedNoAPIVersions
}

// An ageProof is a Metadata response that shows whether the broker is older than Kafka 0.10, and so lacks ApiVersions. The
// request is Metadata v1 for no topics. Only such an old broker answers that request in the v0 format.
type ageProof struct {
	kafkawire.MetadataResponse

	isOld bool
}

// Decode implements [kafkawire.Response].
func (p *ageProof) Decode(src []byte, v kafkawire.Version) error {
	hasTopics := false // checked before Decode, because decoded topics take many times their size in memory
	err := p.DecodeEachTopic(src, v, func(*kafkawire.MetadataTopic) { hasTopics = true })
	if err == nil && !hasTopics && p.MetadataResponse.Decode(src, v) == nil {
		return nil
	}

	// A broker older than Kafka 0.10 may have answered in the Metadata v0 format, so try that next. Decode all the way
	// through the topics, because the start of a damaged v1 response can look like v0.
	p.isOld = p.DecodeEachTopic(src, 0, func(*kafkawire.MetadataTopic) {}) == nil
	if p.isOld {
		return nil
	}

	return err
}
