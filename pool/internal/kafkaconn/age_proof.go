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

// GuessedFor is how long the Dialer normally remembers a guess that a server is older than Kafka 0.10 (see
// [negotiation.guess]). It also limits the lifetime of a connection that relies on the guess (see [Versions.Guessed]), so
// a single mistake lasts for at most twice this time.
const GuessedFor = 20 * time.Second

var (
	// errAgeUnproven means that the server responded to Metadata v0, but not to v1. The negotiation then opens a new
	// connection, and guesses that the server is older than Kafka 0.10. Connect never returns this error.
	errAgeUnproven = errors.New("the server responds only to Metadata v0")

	errAPIVersionsLost = Advise(errors.New("the broker runs Kafka 0.10 or later, but ApiVersions requests get no response"),
		"if this persists, check that any proxy in front of the broker forwards ApiVersions")
)

// proveAge finds out whether a server that has not responded to ApiVersions is really older than Kafka 0.10, and if so,
// returns noAPIVersions. A newer server gets a second chance with ApiVersions v0, and if that works, the result is 0.
//
// proveAge sends Metadata v0 to check that the server is up, and then v1, whose response shows whether the server is old
// (see ageProof). It needs both, because an old server may close the connection on v1, and so seem to be down. It doesn't
// use FindCoordinator, which could create a topic.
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

// guess returns the pseudo-version to remember for a server that seems older than Kafka 0.10. The choice decides how soon
// the Dialer negotiates again, which is normally after GuessedFor. A server that seemed old last time too, and that lets
// requests time out, is remembered for longer, because each negotiation with it delays lookups by seconds.
func (n *negotiation) guess() kafkawire.Version {
	if len(n.silent) > 0 && n.d.learned.wasOld() {
		return noAPIVersions
	}
	return guessedNoAPIVersions
}

// An ageProof is the response to a Metadata v1 request without topics. It shows whether the broker is older than Kafka
// 0.10, and so lacks ApiVersions: such a broker doesn't know v1, and responds in the v0 format.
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

	// Try the layout of v0. Read the topics too, because a damaged v1 response may begin like a v0 response.
	p.isOld = p.DecodeEachTopic(src, 0, func(*kafkawire.MetadataTopic) {}) == nil
	if p.isOld {
		return nil
	}

	return err
}
