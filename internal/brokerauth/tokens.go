package brokerauth

import (
	"context"
	"log/slog"
	"time"

	"golang.org/x/oauth2"

	"github.com/coordsvc/coordsvc/internal/config"
)

const (
	// freshPart is the part of a token's lifetime after which we fetch the next one. If that
	// fails, the old token still works for the rest.
	freshPart = 0.8
	// minLifetime is the least remaining lifetime of a token that we send to a broker.
	minLifetime = 5 * time.Second
)

// tokens keeps the last token. All connections share it, so the endpoint gets one request
// for each token.
type tokens struct {
	endpoint *tokenEndpoint
	logger   *slog.Logger

	free    chan struct{} // has a value while nobody uses the fields below; a mutex would ignore contexts
	token   *oauth2.Token
	freshTo time.Time
}

func newTokens(kafka *config.Kafka, logger *slog.Logger) (*tokens, error) {
	endpoint, err := newTokenEndpoint(kafka, logger)
	if err != nil {
		return nil, err
	}
	t := &tokens{endpoint: endpoint, logger: logger, free: make(chan struct{}, 1)}
	t.free <- struct{}{}
	return t, nil
}

// current returns a token for a broker. While one caller fetches it, the others wait.
func (t *tokens) current(ctx context.Context) (string, error) {
	select {
	case <-t.free:
		defer func() { t.free <- struct{}{} }()
	case <-ctx.Done():
		return "", t.endpoint.failed(ctx.Err())
	}
	if t.token != nil && time.Now().Before(t.freshTo) {
		return t.token.AccessToken, nil
	}
	token, err := t.endpoint.fetch(ctx)
	switch {
	case err == nil:
		t.token = token
		t.freshTo = time.Time{}
		if life := time.Until(token.Expiry); !token.Expiry.IsZero() {
			t.freshTo = time.Now().Add(time.Duration(freshPart * float64(life)))
		}
	case t.token != nil && !t.token.Expiry.IsZero() && time.Until(t.token.Expiry) > minLifetime:
		t.logger.Warn("cannot fetch a new token for the brokers; the last one is used until it expires", "expires", t.token.Expiry, "error", err.Error())
	default:
		return "", err
	}
	return t.token.AccessToken, nil
}
