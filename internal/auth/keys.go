package auth

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/envproxy"
)

// keySet keeps the public keys of an OIDC issuer. It fetches them in the background: at startup, at regular intervals,
// and when a token matches none of the keys. Anybody can send such a token, so it starts a fetch only if
// keyTimes.cooldown has passed since the last fetch. While the issuer is down, the old keys stay in use.
type keySet struct {
	issuer     string
	roots      func() *x509.CertPool // nil: the CAs of the system
	times      keyTimes
	lookupHost dns.LookupFunc

	current atomic.Pointer[publicKeys] // nil until a fetch has succeeded
	waiting atomic.Int64               // calls that wait for a fetch
	wake    chan struct{}              // starts a fetch early

	mu      sync.Mutex
	pending chan struct{} // closed when the requested fetch ends; nil if none is requested
	ended   time.Time     // when the last fetch ended
	err     error         // why the last fetch failed, or nil
	closed  bool
}

type keyTimes struct {
	refresh  time.Duration // the time between regular fetches
	cooldown time.Duration // the minimum time after a fetch before an unknown key can start another
	retry    time.Duration // the wait after a failed fetch; doubles with each further failure, up to the refresh interval
	timeout  time.Duration // limits a fetch, not counting the time that it waits for DNS
}

var defaultKeyTimes = keyTimes{refresh: 5 * time.Minute, cooldown: 10 * time.Second, retry: time.Second, timeout: 5 * time.Second}

const (
	// maxWaiting limits how many calls may wait for a fetch of the keys. Further calls are refused. Waiting calls are not
	// authenticated yet, so without a limit anybody could pile them up.
	maxWaiting = 64
	// maxDocument limits the size of a response from the issuer, in bytes. A larger response fails the fetch.
	maxDocument = 1 << 20
)

func newKeySet(issuer string, roots func() *x509.CertPool, times keyTimes) *keySet {
	return &keySet{
		issuer: issuer, roots: roots, times: times, lookupHost: dns.LookupHost,
		wake:    make(chan struct{}, 1),
		pending: make(chan struct{}), // pending from the start, because the run method fetches at once
	}
}

// find returns the key that verifies a token with this header. If the key is unknown, find asks for a fetch
// of the issuer's keys, unless the last fetch was too recent. It waits for that fetch, unless maxWaiting
// calls are already waiting.
func (s *keySet) find(ctx context.Context, header jose.Header) (jose.JSONWebKey, *RefusalError) {
	key, known, refusal := s.lookup(header)
	if known {
		if refusal != nil {
			s.requestFetch() // the issuer may have reused the key id for another algorithm
		}
		return key, refusal
	}

	unreachable := refuse(Unavailable, CauseIssuerUnreachable, "cannot fetch the signing keys of the token's issuer right now; try again")
	if fetched := s.requestFetch(); fetched != nil {
		if s.waiting.Add(1) > maxWaiting {
			s.waiting.Add(-1)
			return key, unreachable
		}
		defer s.waiting.Add(-1)
		select {
		case <-fetched:
		case <-beforeDeadline(ctx):
			return key, unreachable
		case <-ctx.Done():
			return key, unreachable
		}
	}

	// Check for the key again, even if this call didn't wait for a fetch. New keys may have arrived since the first check.
	if key, known, refusal := s.lookup(header); known {
		return key, refusal
	}
	if s.status() != nil {
		return key, unreachable
	}
	return key, refuse(Unauthenticated, CauseUnknownToken, "the token is signed with a key that is not one of the issuer's")
}

// beforeDeadline returns a channel that fires shortly before the deadline of ctx, or never if ctx has none. A refusal that
// is sent at the deadline itself would not reach the caller.
func beforeDeadline(ctx context.Context) <-chan time.Time {
	const maxMargin = 100 * time.Millisecond
	ends, ok := ctx.Deadline()
	if !ok {
		return nil
	}
	left := time.Until(ends)
	return time.After(left - min(left/10, maxMargin))
}

func (s *keySet) lookup(header jose.Header) (key jose.JSONWebKey, known bool, refusal *RefusalError) {
	keys := s.current.Load()
	if keys == nil {
		return key, false, nil
	}
	return keys.choose(header)
}

// requestFetch asks the goroutine in [keySet.run] to fetch the keys, and returns a channel that is closed when the fetch
// ends. It returns nil if the last fetch ended less than times.cooldown ago, or if the goroutine has exited.
func (s *keySet) requestFetch() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending != nil {
		return s.pending
	}
	if s.closed || time.Since(s.ended) < s.times.cooldown {
		return nil
	}
	s.pending = make(chan struct{})
	s.wake <- struct{}{} // never blocks: the channel is empty if no fetch was pending
	return s.pending
}

// status returns the error of the last fetch. If it is not nil, the keys may be old.
func (s *keySet) status() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// run fetches the keys at once, and then periodically and on request, until ctx is done.
func (s *keySet) run(ctx context.Context, logger *slog.Logger) {
	defer s.end()
	retry := s.times.retry

	for {
		keys, err := s.fetch(ctx)
		if ctx.Err() != nil {
			return
		}
		s.store(keys, err, logger)

		next := s.times.refresh
		if err != nil {
			next = min(retry, s.times.refresh)
			retry = 2 * next
		} else {
			retry = s.times.retry
		}

		select {
		case <-time.After(next):
		case <-s.wake:
		case <-ctx.Done():
			return
		}
	}
}

// store records the result of a fetch. It installs the new keys before it wakes the waiting calls.
func (s *keySet) store(keys publicKeys, err error, logger *slog.Logger) {
	if err == nil {
		s.current.Store(&keys)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil && (s.err == nil || s.err.Error() != err.Error()) {
		logger.Error("cannot fetch the OIDC issuer's keys; the previous keys stay in use", "setting", "auth.oidc.issuer",
			"issuer", s.issuer, "have_keys", s.current.Load() != nil, "error", err)
	} else if err == nil && (s.err != nil || s.ended.IsZero()) {
		logger.Info("fetched the keys of the OIDC issuer", "issuer", s.issuer, "keys", len(keys))
	}
	s.err, s.ended = err, time.Now()
	s.releaseWaiters()
}

// releaseWaiters wakes the calls that are waiting for a fetch. The caller holds s.mu.
func (s *keySet) releaseWaiters() {
	if s.pending != nil {
		close(s.pending)
		s.pending = nil
	}
	select {
	case <-s.wake: // discard a queued wake-up, because the fetch that it asked for has just happened
	default:
	}
}

func (s *keySet) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.releaseWaiters()
}

// fetch downloads the issuer's signing keys. It finds their URL in the issuer's discovery document (OpenID Connect
// Discovery 1.0, section 4).
func (s *keySet) fetch(ctx context.Context) (publicKeys, error) {
	ctx, cancel := dns.WithTimeout(ctx, s.times.timeout)
	defer cancel()

	transport := &http.Transport{
		DialContext:       dns.Dialer{Lookup: s.lookupHost, Timeout: s.times.timeout}.DialContext,
		DisableKeepAlives: true, // we send only two requests every few minutes
		TLSClientConfig:   &tls.Config{MinVersion: tls.VersionTLS12},
	}
	envproxy.Use(transport)
	if s.roots != nil {
		transport.TLSClientConfig.RootCAs = s.roots()
	}
	client := &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

	var discovery struct {
		Issuer  string `json:"issuer"`
		JWKSURI string `json:"jwks_uri"`
	}
	if err := getJSON(ctx, client, strings.TrimSuffix(s.issuer, "/")+"/.well-known/openid-configuration", &discovery); err != nil {
		return nil, err
	}
	if discovery.Issuer != s.issuer {
		return nil, fmt.Errorf("the issuer identifies itself as %s, not %s; set auth.oidc.issuer to exactly the issuer's spelling", clip(discovery.Issuer), clip(s.issuer))
	}

	u, err := url.Parse(discovery.JWKSURI)
	if err != nil || u.Host == "" {
		return nil, fmt.Errorf("the issuer's jwks_uri %s is not a URL", clip(discovery.JWKSURI))
	}
	if err := checkScheme(u); err != nil {
		return nil, fmt.Errorf("the issuer's jwks_uri: %w", err)
	}

	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := getJSON(ctx, client, discovery.JWKSURI, &set); err != nil {
		return nil, err
	}
	return parseKeys(set.Keys)
}

func getJSON(ctx context.Context, client *http.Client, url string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}

	response, err := client.Do(request)
	var unknownCA x509.UnknownAuthorityError
	switch proxy := envproxy.Fault(err); {
	case proxy != nil:
		return proxy
	case errors.As(err, &unknownCA):
		return fmt.Errorf("the issuer's certificate is from a CA that is not trusted here; add the CA to auth.oidc.ca-file: %w%s", err, envproxy.Route(url))
	case err != nil:
		return fmt.Errorf("%w%s", err, envproxy.Route(url)) // err already names the method, the URL and the cause
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s returned %s instead of 200; coordsvc does not follow redirects", url, response.Status)
	}

	text, err := io.ReadAll(io.LimitReader(response.Body, maxDocument+1))
	switch {
	case err != nil:
		return fmt.Errorf("GET %s: %w", url, err)
	case len(text) > maxDocument:
		return fmt.Errorf("GET %s returned more than %d MiB", url, maxDocument>>20)
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("GET %s returned unexpected JSON: %w", url, err)
	}
	return nil
}
