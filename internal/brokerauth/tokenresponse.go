package brokerauth

import (
	"bytes"
	"encoding/json"
	"io"
	"math"
	"net/http"
	"strconv"
)

// maxResponse limits a response of the token endpoint, in bytes. Package oauth2 has the same limit.
const maxResponse = 1 << 20

// A lenientTransport corrects the token responses that Kafka's clients accept, but package oauth2 doesn't: JSON with
// another content type, and a fraction in expires_in, which Google's local auth server for Managed Kafka sends.
type lenientTransport struct{ http.RoundTripper }

func (t lenientTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponse))
	if err != nil {
		return nil, err
	}

	var fields map[string]json.RawMessage
	if json.Unmarshal(body, &fields) == nil {
		response.Header.Set("Content-Type", "application/json")
		if seconds, ok := wholeSeconds(fields["expires_in"]); ok {
			fields["expires_in"] = strconv.AppendInt(nil, seconds, 10)
			body, _ = json.Marshal(fields) // can't fail, because all fields are valid JSON
		}
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

// wholeSeconds rounds a positive lifetime down, but not to 0, which would mean that the lifetime is unknown.
func wholeSeconds(lifetime json.RawMessage) (seconds int64, ok bool) {
	var number json.Number // also accepts a number in quotes
	if json.Unmarshal(lifetime, &number) != nil {
		return 0, false
	}
	exact, err := number.Float64()
	if exact > 0 {
		exact = max(exact, 1)
	}
	return int64(min(max(exact, math.MinInt32), math.MaxInt32)), err == nil
}
