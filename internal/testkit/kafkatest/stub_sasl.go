package kafkatest

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/xdg-go/scram"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// SASL configures authentication for a [Stub], which is as strict as Kafka. Before a client has authenticated, it may
// send only SaslHandshake, SaslAuthenticate and one successful ApiVersions request. During re-authentication, it may
// send only the two SASL requests.
type SASL struct {
	// Users maps user names to passwords for PLAIN and SCRAM, tokens to user names for OAUTHBEARER, and access key ids
	// to secret keys for AWS_MSK_IAM. For GSSAPI, the stub imitates only the message sequence: it looks up the client's
	// first token in this map, responds with the user name, and expects the client to send that name back.
	Users map[string]string
	// Region is the AWS region that AWS_MSK_IAM must be signed for; empty means any region.
	Region string
	// Mechanisms lists the enabled SASL mechanisms; nil means all that the stub implements.
	Mechanisms []string
	// Session is the session lifetime; 0 means unlimited. After a session expires, FindCoordinator fails with
	// ILLEGAL_SASL_STATE, and other non-SASL requests close the connection.
	Session time.Duration
	// Says overrides the session lifetime that the stub reports to clients, in milliseconds; 0 means no override. The
	// Session field still decides when a session expires.
	Says int64
	// Takes is the delay before each SaslAuthenticate response.
	Takes time.Duration
	// Bare makes the stub exchange SASL tokens without Kafka headers, as brokers did before Kafka 1.0.
	Bare bool
	// Iterations is the SCRAM iteration count; 0 means 4096.
	Iterations int
	// Alter, if set, changes the stub's reply in each round of a SASL exchange. The first round is 1.
	Alter func(round int, answer string) string

	mu         sync.Mutex
	states     map[*Conn]*saslState
	violations []string
	began      []time.Time
}

// RequireSASL makes the stub require authentication.
func (s *Stub) RequireSASL(sasl *SASL) {
	sasl.states = make(map[*Conn]*saslState)
	s.mu.Lock()
	s.sasl = sasl
	s.mu.Unlock()
	if sasl.Bare {
		s.SetAPI(kafkawire.APIKeySaslHandshake, kafkawire.VersionRange{})
		s.RemoveAPI(kafkawire.APIKeySaslAuthenticate)
	}
}

// Violations describes each request that a client sent when its authentication state didn't allow it.
func (s *SASL) Violations() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.violations)
}

// Began returns the start time of every authentication, across all connections.
func (s *SASL) Began() []time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.began)
}

// Change lets f change the settings safely while the stub is running.
func (s *SASL) Change(f func(*SASL)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(s)
}

func (s *SASL) mechanisms() []string {
	if s.Mechanisms != nil {
		return s.Mechanisms
	}
	return []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "AWS_MSK_IAM", "GSSAPI"}
}

// saslState is the authentication state of a connection.
type saslState struct {
	asked         bool // the client has sent the one ApiVersions request allowed before authentication
	mechanism     string
	under         bool // an authentication is in progress
	user          string
	until         time.Time // when the session expires; zero means never
	round         int
	offered       string // the user name sent in the first GSSAPI response
	conversation  *scram.ServerConversation
	authenticated bool
}

// handle answers SASL requests, and rejects requests that lack a valid session. It reports whether it has handled r.
func (s *SASL) handle(r *Request) bool {
	s.mu.Lock()
	st := s.states[r.Conn]
	if st == nil {
		st = &saslState{}
		s.states[r.Conn] = st
	}
	takes := s.Takes
	s.mu.Unlock()
	switch {
	case r.Key == kafkawire.APIKeySaslHandshake:
		s.handshake(r, st)
		return true
	case r.Key == kafkawire.APIKeySaslAuthenticate:
		if r.Conn.Sleep(takes) {
			s.authenticate(r, st)
		}
		return true
	case r.Key == kafkawire.APIKeyAPIVersions && !st.authenticated && !st.asked:
		answer, _ := r.DefaultAnswer().(*kafkawire.APIVersionsResponse)
		st.asked = answer != nil && answer.ErrorCode == kafkawire.ErrNone
		return false
	case st.under || !st.authenticated:
		s.violated("%v before the authentication was done", r.Key)
		r.Conn.Close()
		return true
	case !st.until.IsZero() && time.Now().After(st.until):
		s.violated("%v after the session had ended", r.Key)
		if r.Key != kafkawire.APIKeyFindCoordinator {
			r.Conn.Close()
			return true
		}
		Fail(kafkawire.ErrIllegalSaslState)(r)
		return true
	default:
		return false
	}
}

func (s *SASL) violated(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.violations = append(s.violations, fmt.Sprintf(format, args...))
}

func (s *SASL) handshake(r *Request, st *saslState) {
	var asked kafkawire.SaslHandshakeRequest
	if asked.Decode(r.Body, r.Version) != nil {
		r.Conn.Close()
		return
	}
	s.mu.Lock()
	mechanisms := s.mechanisms()
	s.began = append(s.began, time.Now())
	s.mu.Unlock()
	answer := &kafkawire.SaslHandshakeResponse{Mechanisms: mechanisms}
	if !slices.Contains(mechanisms, asked.Mechanism) {
		answer.ErrorCode = kafkawire.ErrUnsupportedSaslMechanism
	} else {
		st.mechanism, st.under, st.round, st.conversation = asked.Mechanism, true, 0, nil
		r.Conn.bare.Store(r.Version == 0)
	}
	r.Reply(answer)
}

// authenticate handles one client message of the SASL exchange.
func (s *SASL) authenticate(r *Request, st *saslState) {
	token := r.Body
	if !r.Bare {
		var asked kafkawire.SaslAuthenticateRequest
		if asked.Decode(r.Body, r.Version) != nil {
			r.Conn.Close()
			return
		}
		token = asked.AuthBytes
	}
	if !st.under {
		s.violated("SaslAuthenticate without SaslHandshake")
		r.Conn.Close()
		return
	}
	st.round++
	host, _, _ := net.SplitHostPort(r.Conn.stub.Addr())
	reply, user, done, err := s.step(st, string(token), host)
	s.mu.Lock()
	alter, session, says := s.Alter, s.Session, s.Says
	s.mu.Unlock()
	if err == nil && done && st.authenticated && user != st.user {
		err = fmt.Errorf("Cannot change principals during re-authentication from %s: %s", st.user, user) //nolint:staticcheck // Kafka's words
	}
	if alter != nil {
		reply = alter(st.round, reply)
	}
	answer := &kafkawire.SaslAuthenticateResponse{AuthBytes: []byte(reply)}
	switch {
	case err != nil && r.Bare:
		r.Conn.Close()
		return
	case err != nil:
		answer = &kafkawire.SaslAuthenticateResponse{ErrorCode: kafkawire.ErrSaslAuthenticationFailed, ErrorMessage: err.Error()}
	case done:
		st.under, st.authenticated, st.user, st.until = false, true, user, time.Time{}
		r.Conn.bare.Store(false)
		answer.SessionLifetimeMillis = session.Milliseconds()
		if session > 0 {
			st.until = time.Now().Add(session)
		}
		if says != 0 {
			answer.SessionLifetimeMillis = says
		}
	}
	if r.Bare && st.mechanism == "GSSAPI" {
		if done {
			return // Kafka before 1.0 does not respond to the last token
		}
		r.Conn.lastBare.Store(true)
	}
	if r.Bare {
		r.Conn.Write(append([]byte{0, 0, byte(len(reply) >> 8), byte(len(reply))}, reply...))
		return
	}
	r.Reply(answer)
}

func (s *SASL) step(st *saslState, token, host string) (reply, user string, done bool, err error) {
	refused := fmt.Errorf("Authentication failed: invalid credentials with SASL mechanism %s", st.mechanism) //nolint:staticcheck // Kafka's words
	switch st.mechanism {
	case "PLAIN":
		part := strings.Split(token, "\x00")
		if len(part) != 3 || s.password(part[1]) == "" || part[2] != s.password(part[1]) {
			return "", "", false, refused
		}
		return "", part[1], true, nil
	case "OAUTHBEARER":
		if token == "\x01" {
			return "", "", false, refused
		}
		bearer, _, _ := strings.Cut(strings.TrimPrefix(token, "n,,\x01auth=Bearer "), "\x01")
		user := s.password(bearer)
		if user == "" {
			return `{"status":"invalid_token"}`, "", false, nil
		}
		return "", user, true, nil
	case "GSSAPI":
		if st.round == 1 {
			st.offered = s.password(token)
		}
		if st.offered == "" || st.round > 1 && token != st.offered {
			return "", "", false, refused
		}
		if st.round == 1 {
			return st.offered, "", false, nil
		}
		return "", st.offered, true, nil
	case "AWS_MSK_IAM":
		user, region, err := verifyAWS(token, host, s.password)
		if err != nil || s.Region != "" && region != s.Region {
			return "", "", false, errors.New("[7fee7b65] Access denied")
		}
		return `{"version":"2020_10_22","request-id":"7fee7b65"}`, user, true, nil
	default:
		if st.conversation == nil {
			st.conversation = s.scram(st.mechanism)
		}
		reply, err := st.conversation.Step(token)
		if err != nil {
			return "", "", false, refused
		}
		return reply, st.conversation.Username(), st.conversation.Done(), nil
	}
}

func (s *SASL) password(user string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Users[user]
}

func (s *SASL) scram(mechanism string) *scram.ServerConversation {
	hash := scram.SHA256
	if mechanism == "SCRAM-SHA-512" {
		hash = scram.SHA512
	}
	s.mu.Lock()
	iterations := cmp.Or(s.Iterations, 4096)
	s.mu.Unlock()
	server, err := hash.NewServer(func(user string) (scram.StoredCredentials, error) {
		password := s.password(user)
		if password == "" {
			return scram.StoredCredentials{}, fmt.Errorf("no user %q", user)
		}
		client, err := hash.NewClientUnprepped(user, password, "")
		if err != nil {
			return scram.StoredCredentials{}, err
		}
		return client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: "salt", Iters: iterations})
	})
	if err != nil {
		panic(err) // only for hashes that do not exist
	}
	return server.NewConversation()
}
