package brokerauth

import (
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"github.com/coordsvc/coordsvc/internal/brokerauth/outage"
	"github.com/coordsvc/coordsvc/internal/envproxy"
	"github.com/coordsvc/coordsvc/pool"
)

// explain turns the error of a token request into an error for users. It redacts clientSecret and the other secrets of
// the request, because the endpoint may echo them in its response, which the oauth2 library copies into its error.
func (e *tokenEndpoint) explain(err error, clientSecret string, others ...string) error {
	const maxText = 300
	hide := e.secretReplacer(clientSecret, others)

	var refused *oauth2.RetrieveError
	var unknownCA x509.UnknownAuthorityError
	var failed *url.Error
	switch proxy := envproxy.Fault(err); {
	case proxy != nil:
		return proxy
	case errors.As(err, &refused):
		text := hide.Replace(refused.Response.Status)
		for _, part := range []string{refused.ErrorCode, refused.ErrorDescription} {
			if part != "" {
				part = strings.ToValidUTF8(hide.Replace(part), "?")
				text += fmt.Sprintf(", %q", strings.ToValidUTF8(part[:min(len(part), maxText)], ""))
			}
		}
		if doubt := envproxy.Doubt(e.settings.TokenEndpointURL, refused.Response.StatusCode); doubt != "" && refused.ErrorCode == "" {
			return errors.New("the request got " + text + "; " + doubt)
		}
		if isOutage(err) {
			return errors.New("it answered " + text)
		}
		return errors.New("it answered " + text + "; check kafka.sasl.oauth.*")
	case errors.As(err, &unknownCA):
		return fmt.Errorf("its certificate is from a CA that is not trusted here; add the CA to kafka.sasl.oauth.ca-file: %w", unknownCA)
	case errors.As(err, &failed):
		err = failed.Err // drop the URL from the error, because tokenEndpoint.fetch adds it in redacted form
	}

	if text := hide.Replace(err.Error()); text != err.Error() {
		return errors.New(text)
	}
	return err
}

// isOutage reports whether a token request failed for a temporary reason, so that it may succeed later. The OAuth error
// codes listed below take precedence over the HTTP status, because some endpoints use 400, or 500, for every error (RFC
// 6749, sections 4.1.2.1 and 5.2).
func isOutage(err error) bool {
	refused, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return outage.InNetwork(err)
	}
	switch refused.ErrorCode {
	case "server_error", "temporarily_unavailable":
		return true
	case invalidClient, invalidGrant, "invalid_scope", "unauthorized_client", "unsupported_grant_type":
		return false
	default:
		return outage.InStatus(refused.Response.StatusCode)
	}
}

// retryAfter returns the pause that the endpoint has asked for, or 0.
func retryAfter(err error) time.Duration {
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return outage.RetryAfter(refused.Response.Header)
	}
	return 0
}

func asOutage(err error) error {
	return &pool.LoginOutageError{Service: "the token endpoint", Err: err}
}

// minQuerySecret is how long a value in the query of the endpoint's URL must be to count as a secret. Redacting a short
// value, such as the 1 in v=1, would garble the rest of an error message.
const minQuerySecret = 6

// secretReplacer returns a Replacer that redacts the secrets of a token request, in every encoding that the request uses.
func (e *tokenEndpoint) secretReplacer(clientSecret string, others []string) *strings.Replacer {
	basic := url.QueryEscape(e.settings.ClientID) + ":" + url.QueryEscape(clientSecret) // RFC 6749, section 2.3.1
	secrets := append([]string{clientSecret, base64.StdEncoding.EncodeToString([]byte(basic))}, others...)
	_, query, _ := strings.Cut(e.settings.TokenEndpointURL, "?")
	for pair := range strings.SplitSeq(query, "&") {
		if value := pair[strings.Index(pair, "=")+1:]; len(value) >= minQuerySecret {
			plain, _ := url.QueryUnescape(value)
			secrets = append(secrets, value, plain)
		}
	}
	// Replace the longest secrets first, because one secret may be a prefix of another.
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) })
	var pairs []string
	for _, secret := range secrets {
		if secret != "" {
			pairs = append(pairs, secret, "[secret]", url.QueryEscape(secret), "[secret]")
		}
	}
	return strings.NewReplacer(pairs...)
}
