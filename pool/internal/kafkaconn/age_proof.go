package kafkaconn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Brokers older than Kafka 0.10 don't respond to ApiVersions. But a lost connection, a paused broker or a load balancer
// without a backend causes the same silence. This file tells them apart by sending Metadata requests, which an old broker
// does answer.

// GuessedFor is how long the Dialer normally relies on a guess that a server is older than Kafka 0.10 (see
// [negotiation.guessPseudoVersion]). The guess may be wrong, so the time is short. Connections that are based on the
// guess also expire after this time (see [Versions.Guessed]).
const GuessedFor = 20 * time.Second

var (
	// errAgeUnproven means that the server answered Metadata v0 but not v1, so its age can only be guessed. It may be older
	// than Kafka 0.10, or the failure may be a coincidence. The negotiation doesn't fail: it replaces the lost connection,
	// and treats the server as old.
	errAgeUnproven = errors.New("the server responds only to Metadata v0")

	errAPIVersionsLost = Advise(errors.New("the broker runs Kafka 0.10 or later, but ApiVersions requests get no response"),
		"if this persists, check that any proxy in front of the broker forwards ApiVersions")
)

// proveAge finds out whether a server ignored ApiVersions because it is older than Kafka 0.10. If so, it returns
// noAPIVersions. Otherwise it returns the version in which to send ApiVersions requests to the server.
//
// To tell old from new, proveAge sends a Metadata v1 request. A response in the v0 format proves that the server is old
// (see ageProof). If the server hangs up or stays silent instead, its age is unknown, and proveAge returns errAgeUnproven.
// Don't use FindCoordinator instead of Metadata here, because FindCoordinator can create a topic.
func (n *negotiation) proveAge(ctx context.Context, c *Conn) (kafkawire.Version, error) {
	c.versions = &assumedVersions
	c.maxFrame = maxFrame // Metadata v0 always lists all topics, so the response may be large

	// An old server may hang up on Metadata v1, but so may a server that is going down. So first send Metadata v0, which
	// even an old server answers. If that works, the server is running, and a hang-up on v1 probably means that it is old.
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

	// The server runs Kafka 0.10 or later, so it should support ApiVersions. Try v0 once more.
	c.versions = &Versions{}
	c.maxFrame = maxFrameUnproven
	answered, err := n.askForAPIs(ctx, c, 0)
	if n.mayBeOld(c, err) {
		return 0, &Error{Kind: Unreachable, Addr: c.addr, Op: "ApiVersions", Err: errAPIVersionsLost}
	}
	return answered, err
}

// guessPseudoVersion returns the marker that the Dialer stores instead of a version when it guesses that the server is
// older than Kafka 0.10. The marker decides when the Dialer negotiates again: after [GuessedFor] for guessedNoAPIVersions,
// and after the longer [learnedFor] for noAPIVersions.
func (n *negotiation) guessPseudoVersion() kafkawire.Version {
	if len(n.silent) > 0 && n.d.learned.wasOld() {
		// This server lets unknown requests time out, so each negotiation delays lookups by seconds. Negotiate less often.
		return noAPIVersions
	}
	return guessedNoAPIVersions
}

// An ageProof decodes the response to a Metadata v1 request for no topics, to find out whether the broker is older than
// Kafka 0.10. Only a broker that old ignores the requested version and responds in the v0 format.
type ageProof struct {
	kafkawire.MetadataResponse

	isOld bool
}

// Decode implements [kafkawire.Response].
func (p *ageProof) Decode(src []byte, v kafkawire.Version) error {
	hasTopics := false
	err := p.Scan(src, v, func(*kafkawire.MetadataTopic, int) { hasTopics = true })
	if err == nil && !hasTopics {
		return nil
	}

	// We asked for v1 and got something else. If the response parses as v0, the broker is older than Kafka 0.10. Parsing
	// only the broker list could let a damaged v1 response pass as v0. So also parse the topics, and discard them.
	p.isOld = p.Scan(src, 0, func(*kafkawire.MetadataTopic, int) {}) == nil
	if p.isOld {
		return nil
	}

	return err
}
