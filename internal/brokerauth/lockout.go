package brokerauth

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/oauth2"

	"github.com/coordsvc/coordsvc/pool"
)

// This file limits token requests with a user's password that the token endpoint has refused. Too many of them make the
// provider lock the account, which also locks out every other program that uses it.

const (
	// refusalPause is the wait before a refused password is sent again. Package kerberos explains the length.
	refusalPause = 2 * time.Hour
	// doubtfulPause replaces refusalPause after a first refusal without an OAuth error code. Such a response may come from a
	// gateway with a passing fault, which must not stop the logins for hours.
	doubtfulPause = 2 * time.Minute
)

// A passwordHistory records the refusals of one password of one user.
type passwordHistory struct {
	mu       sync.Mutex // held during a token request, so that the next request sees whether the password was refused
	refusals map[digest]refusal
}

type refusal struct {
	err   error
	until time.Time
}

// A digest identifies a list of values without keeping the secrets among them.
type digest [sha256.Size]byte

func digestOf(values ...string) digest { return sha256.Sum256(fmt.Appendf(nil, "%q", values)) }

// anyClient is the key of a refusal that clearly blames the password. Other refusals might be about the client, its secret
// or the scope, so their key is a digest of those, and they don't hold back a request with other values.
var anyClient digest

// passwordHistories holds each *passwordHistory, indexed by a digest. It is global, because several clusters may log in as
// the same user.
var passwordHistories sync.Map

func passwordHistoryOf(endpoint, username, password string) *passwordHistory {
	found, _ := passwordHistories.LoadOrStore(digestOf(endpoint, username, password), &passwordHistory{refusals: map[digest]refusal{}})
	return found.(*passwordHistory)
}

// err returns the error of a recent refusal, or nil if the client may send the password. The caller holds h.mu.
func (h *passwordHistory) err(client digest) error {
	for _, key := range []digest{anyClient, client} {
		if last := h.refusals[key]; time.Now().Before(last.until) {
			return last.err
		}
	}
	return nil
}

// refuse records a refusal with the given OAuth error code, and returns failure with a note about the pause. The caller
// holds h.mu.
func (h *passwordHistory) refuse(client digest, code string, failure error) error {
	if code == invalidGrant {
		client = anyClient
	}
	pause := refusalPause
	if _, isRepeated := h.refusals[client]; code == "" && !isRepeated {
		pause = doubtfulPause
	}

	until := time.Now().Add(pause)
	err := fmt.Errorf("%w; to keep the account from being locked, %w before %s UTC", failure, pool.ErrLoginPaused, until.UTC().Format("15:04"))
	h.refusals[client] = refusal{err, until}
	return err
}

// accept forgets the refusals that a successful request has disproved. The caller holds h.mu.
func (h *passwordHistory) accept(client digest) {
	delete(h.refusals, anyClient)
	delete(h.refusals, client)
}

// refusesPassword reports whether a failed fetch may count as a failed login of the user. attempts has the error of each
// style that [tokenEndpoint.authenticate] has tried, and err is the error that it has chosen to report.
func refusesPassword(err error, attempts []error) bool {
	if code := errorCode(err); slices.Contains(errorsAfterClientAuth, code) {
		return code == invalidGrant
	}
	return !isOutage(err) && slices.ContainsFunc(attempts, mayBlamePassword)
}

// mayBlamePassword reports whether a response may mean that the password is wrong. The standard's code for that is
// invalid_grant, but providers also use access_denied, invalid_request, codes of their own, or only an HTTP status.
func mayBlamePassword(err error) bool {
	refused, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok || isOutage(err) {
		return false
	}
	switch refused.ErrorCode {
	case invalidClient, "unauthorized_client":
		return false
	case "":
		return slices.Contains([]int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden}, refused.Response.StatusCode)
	default:
		return refused.Response.StatusCode != http.StatusNotFound
	}
}
