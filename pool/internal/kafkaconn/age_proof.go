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

// GuessedFor is how long a guess that a server is older than Kafka 0.10 normally stays valid (see [negotiation.guess]).
// The time is short because the guess may be wrong. It is also the maximum lifetime of each connection that relies on the
// guess (see [Versions.Guessed]).
const GuessedFor = 20 * time.Second

var (
	// errAgeUnproven means that the server responded to Metadata v0, but not to v1. That suggests Kafka before 0.10, but
	// proves nothing, because a lost connection looks the same. Connect never returns this error: the negotiation replaces
	// the broken connection, and assumes that the server is old.
	errAgeUnproven = errors.New("the server responds only to Metadata v0")

	errAPIVersionsLost = Advise(errors.New("the broker runs Kafka 0.10 or later, but ApiVersions requests get no response"),
		"if this persists, check that any proxy in front of the broker forwards ApiVersions")
)

// proveAge is for a server that has not responded to ApiVersions. It uses Metadata requests to find out whether the server
// is older than Kafka 0.10, and if so returns noAPIVersions. A newer server gets one last ApiVersions request, in v0, and
// the result is 0 if that request succeeds.
//
// The proof is a Metadata v1 request that the server answers in the format of Metadata v0 (see ageProof). FindCoordinator
// would be an unsafe test, because it can create a topic.
func (n *negotiation) proveAge(ctx context.Context, c *Conn) (kafkawire.Version, error) {
	c.versions = &assumedVersions
	c.maxFrame = maxFrame // Metadata v0 always lists all topics, so the response may be large

	// First check with Metadata v0 that the server is up. An old server may hang up when it gets Metadata v1, and would then
	// seem to be down.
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

// guess decides how firmly the Dialer should believe that a server is older than Kafka 0.10, when there is no proof. The
// usual result is guessedNoAPIVersions, which the Dialer soon forgets (see [GuessedFor]).
func (n *negotiation) guess() kafkawire.Version {
	if len(n.silent) > 0 && n.d.learned.wasOld() {
		// The server seemed old last time too, and each negotiation with it delays lookups by seconds, because requests time
		// out. So treat the guess as certain, which makes the Dialer remember it for longer.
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

	// This is not the expected v1 response, so try the v0 format. A damaged v1 response can begin like v0, so the server
	// counts as old only if all the topics decode too.
	p.isOld = p.DecodeEachTopic(src, 0, func(*kafkawire.MetadataTopic) {}) == nil
	if p.isOld {
		return nil
	}

	return err
}
