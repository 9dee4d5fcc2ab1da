package kafkaconn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file decides whether a server that has not responded to ApiVersions is older than Kafka 0.10. Lost connections,
// a paused broker and a load balancer without a backend all look the same, so only a response can prove it.

// GuessedFor is how long the Dialer remembers that it has guessed a server's age, and how long a connection with
// [Versions.Guessed] may be used. A wrong guess therefore lasts twice this time at most.
const GuessedFor = 20 * time.Second

var (
	// errAgeUnproven stays inside the negotiation, which continues with a guess on a new connection.
	errAgeUnproven = errors.New("the server responds only to Metadata v0")

	errAPIVersionsLost = Advise(errors.New("the broker runs Kafka 0.10 or later, but ApiVersions requests get no response"),
		"if this persists, check that any proxy in front of the broker forwards ApiVersions")
)

// proveAge finds the versions of a server that has not responded to ApiVersions, and returns the version to send first
// from now on. It uses Metadata, which unlike a lookup creates no topic. It starts with v0, because a server that
// closes the connection on v1 could otherwise not be told from a server that is down.
func (n *negotiation) proveAge(ctx context.Context, c *Conn) (kafkawire.Version, error) {
	c.versions = &assumedVersions
	c.maxFrame = maxFrame // Metadata v0 always lists all topics, so the response may be large
	if _, err := c.Brokers(ctx); err != nil {
		return 0, notKafkaAtAll(err)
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

// guess returns the pseudo-version for a server that responds only to Metadata v0. Checking a silent server takes
// seconds, during which it serves no lookups, so it counts as old once two negotiations in a row have ended this way.
func (n *negotiation) guess() kafkawire.Version {
	if len(n.silent) > 0 && n.d.learned.wasOld() {
		return noAPIVersions
	}
	return guessedNoAPIVersions
}

// An ageProof is the response to Metadata v1 without topics. That version came with ApiVersions, in Kafka 0.10. An older
// broker ignores the version of this request, and responds in the layout of v0. No lost connection can imitate that.
type ageProof struct {
	kafkawire.MetadataResponse

	isOld bool
}

// Decode implements [kafkawire.Response].
func (p *ageProof) Decode(src []byte, v kafkawire.Version) error {
	hasTopics := false // checked first, because decoded topics take many times their bytes
	err := p.DecodeEachTopic(src, v, func(*kafkawire.MetadataTopic) { hasTopics = true })
	if err == nil && !hasTopics && p.MetadataResponse.Decode(src, v) == nil {
		return nil
	}

	// Read the topics too, because a damaged response of v1 may begin like one of v0.
	p.isOld = p.DecodeEachTopic(src, 0, func(*kafkawire.MetadataTopic) {}) == nil
	if p.isOld {
		return nil
	}

	return err
}
