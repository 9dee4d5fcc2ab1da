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

// GuessedFor limits the harm of wrongly guessing that a server is older than Kafka 0.10 (see [negotiation.guess]). The
// Dialer normally remembers the guess for this long, and a connection that relies on the guess expires at this age (see
// [Versions.Guessed]). So one wrong guess has an effect for at most twice GuessedFor.
const GuessedFor = 20 * time.Second

var (
	// errAgeUnproven means that the server responded to Metadata v0, but not to v1. The negotiation then opens a new
	// connection, and guesses that the server is older than Kafka 0.10. Connect never returns this error.
	errAgeUnproven = errors.New("the server responds only to Metadata v0")

	errAPIVersionsLost = Advise(errors.New("the broker runs Kafka 0.10 or later, but ApiVersions requests get no response"),
		"if this persists, check that any proxy in front of the broker forwards ApiVersions")
)

// proveAge finds out whether a server that has not responded to ApiVersions is older than Kafka 0.10. For such an old
// server, it returns the pseudo-version noAPIVersions. For a newer one, it tries ApiVersions again in v0, and returns that
// version if the request succeeds.
//
// proveAge sends two Metadata requests. Version 0 checks that the server is up, and version 1 shows whether it is old (see
// ageProof). Version 1 alone is not enough, because an old server may close the connection on it, and so seem to be down.
// FindCoordinator would be an unsafe test, because it can create a topic.
func (n *negotiation) proveAge(ctx context.Context, c *Conn) (kafkawire.Version, error) {
	c.versions = &assumedVersions
	c.maxFrame = maxFrame // Metadata v0 always lists all topics, so the response may be large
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

// guess returns the pseudo-version for a server that seems older than Kafka 0.10. That is normally guessedNoAPIVersions,
// which the Dialer forgets after GuessedFor. It is noAPIVersions if the server seemed old last time too and a request has
// timed out. The Dialer remembers that one longer, because each negotiation with such a server delays lookups by seconds.
func (n *negotiation) guess() kafkawire.Version {
	if len(n.silent) > 0 && n.d.learned.wasOld() {
		return noAPIVersions
	}
	return guessedNoAPIVersions
}

// An ageProof is the response to a Metadata v1 request that asks for no topics. If the response has the v0 format, the
// broker is older than Kafka 0.10, and so doesn't support ApiVersions.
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

	// Check whether the response is in the v0 format. Decode it including its topics, because the beginning of a damaged v1
	// response can look like v0.
	p.isOld = p.DecodeEachTopic(src, 0, func(*kafkawire.MetadataTopic) {}) == nil
	if p.isOld {
		return nil
	}

	return err
}
