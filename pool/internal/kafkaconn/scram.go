package kafkaconn

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/xdg-go/scram"
)

const (
	// minIterations and maxIterations limit the number of SCRAM iterations that a broker may ask for. With fewer than
	// minIterations, someone who has recorded a login can easily crack the password (RFC 7677, section 4). maxIterations
	// keeps a broker from tying up our CPU: a million iterations of SHA-512 take about a second.
	minIterations = 4096
	maxIterations = 1_000_000
	// maxConversations is the number of logins after which the cached SCRAM client is replaced. That bounds its memory,
	// because the client caches a key for each salt, and a broker may send a new salt each time.
	maxConversations = 1000
)

// scramClients caches the SCRAM client for the current password, because deriving its keys is expensive.
type scramClients struct {
	mu            sync.Mutex
	client        *scram.Client
	password      string
	conversations int
}

func (s *scramClients) begin(mechanism, username, password string) (conversation, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conversations++
	if s.client == nil || s.password != password || s.conversations > maxConversations {
		hash := scram.SHA256
		if mechanism == MechanismScramSHA512 {
			hash = scram.SHA512
		}
		// Kafka does not normalize names and passwords (RFC 4013), so neither do we.
		client, err := hash.NewClientUnprepped(username, password, "")
		if err != nil {
			return nil, err
		}
		s.client, s.password, s.conversations = client.WithMinIterations(minIterations), password, 1
	}
	return &scramConversation{steps: s.client.NewConversation()}, nil
}

// scramConversation implements SCRAM (RFC 5802) without channel binding, which Kafka does not support.
type scramConversation struct {
	steps *scram.ClientConversation
	nonce string // the client's nonce
	round int
}

func (s *scramConversation) next(challenge []byte) ([]byte, bool, error) {
	s.round++
	if s.round == 2 {
		if err := s.checkServerFirst(string(challenge)); err != nil {
			return nil, false, err
		}
	}
	response, err := s.steps.Step(string(challenge))
	switch {
	case err != nil:
		return nil, false, fmt.Errorf("the broker's SCRAM message is invalid: %w", asPrintable(err))
	case s.round == 1:
		_, s.nonce, _ = strings.Cut(response, ",r=")
	case s.steps.Valid():
		return nil, true, nil
	case s.round > 2:
		return nil, false, errors.New("the broker did not prove that it knows the password")
	}
	return []byte(response), false, nil
}

// checkServerFirst checks the broker's first message more strictly than the SCRAM library does. The broker's nonce must
// begin with the client's nonce and be longer, and the number of iterations must be between minIterations and
// maxIterations.
func (s *scramConversation) checkServerFirst(message string) error {
	for field := range strings.SplitSeq(message, ",") {
		name, value, _ := strings.Cut(field, "=")
		switch name {
		case "r":
			if !strings.HasPrefix(value, s.nonce) || len(value) == len(s.nonce) {
				return errors.New("the broker's nonce does not extend coordsvc's nonce, so its message may be a replay")
			}
		case "i":
			n, err := strconv.Atoi(value)
			if err != nil || n < minIterations || n > maxIterations {
				return fmt.Errorf("the broker asks for %.20q iterations; coordsvc accepts %d to %d", value, minIterations, maxIterations)
			}
		}
	}
	return nil
}
