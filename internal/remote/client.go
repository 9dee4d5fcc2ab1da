// Package remote is the REST client with which the commands call a coordsvc service when --server is set.
//
// A Client offers the RPCs that the commands use. Like the in-process service, whose signatures it shares, it returns gRPC
// statuses as errors. But a call whose context has ended returns the context's error. If the service is unreachable or
// otherwise unusable, the error's message gives the cause in one sentence (failures.go).
package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/envproxy"
)

// A Client asks one service about one of its Kafka clusters.
type Client struct {
	base      *url.URL
	route     string // " (through the proxy …)" for messages, or "" if there is no proxy
	cluster   string
	timeout   time.Duration
	userAgent string
	token     *token
	http      *http.Client

	answered         atomic.Bool // the service has responded, so the URL is right
	wantsCertificate atomic.Bool // a server asked for a client certificate
	sawHTTP2         atomic.Bool // a server without TLS began with an HTTP/2 frame, as gRPC servers do
}

// New returns a Client. It reads the token and TLS files that the settings name, but doesn't connect yet. timeout is how
// long the service may take for one call. An error means that the settings are wrong. The caller must call Close.
func New(settings *config.Terminal, timeout time.Duration, userAgent string, dial DialFunc) (*Client, error) {
	base, err := parseURL(settings.Server)
	if err != nil {
		return nil, err
	}
	c := &Client{base: base, route: envproxy.Route(base.String()), cluster: settings.Cluster.Value, timeout: timeout, userAgent: userAgent}
	if c.token, err = newToken(settings); err != nil {
		return nil, err
	}
	err = envproxy.SecretRoute(base.String()).Check("the token", settings.AllowPlainToken.Value == "true")
	if err != nil && c.token.value != "" {
		return nil, fmt.Errorf("%w; use https://, or add --allow-plain-token to accept the risk", err)
	}
	secure, err := tlsConfig(settings)
	if err != nil {
		return nil, err
	}
	c.http = c.newHTTPClient(secure, dial)
	return c, nil
}

// Close closes the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// maxResponseBytes limits the size of a response. It is large enough for "coordsvc explain" with 10,000 long keys.
const maxResponseBytes = 256 << 20

// call sends req in the query of a GET or in the body of a POST, and fills resp.
func (c *Client) call(ctx context.Context, method, path string, req, resp proto.Message) error {
	request, err := c.newRequest(ctx, method, path, req)
	if err != nil {
		return err
	}

	response, err := c.http.Do(request)
	if err != nil {
		return c.connectionFailure(ctx, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	if err != nil {
		return c.connectionFailure(ctx, err)
	}

	if response.StatusCode == http.StatusOK && decode(body, resp) == nil {
		c.answered.Store(true)
		return nil
	}
	if refused := statusIn(body); refused != nil {
		return c.serviceError(ctx, path, req, refused)
	}
	return c.foreignResponse(response, body)
}

func (c *Client) newRequest(ctx context.Context, method, path string, req proto.Message) (*http.Request, error) {
	if field := req.ProtoReflect().Descriptor().Fields().ByName("cluster"); field != nil {
		req = proto.Clone(req)
		req.ProtoReflect().Set(field, protoreflect.ValueOfString(c.cluster))
	}

	target, body := c.base.JoinPath(path), []byte(nil)
	var err error
	if method == http.MethodGet {
		target.RawQuery = apicodec.Query(req).Encode()
	} else if body, err = protojson.Marshal(req); err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, target.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}

	request.Header.Set("Accept", "application/json")
	request.Header.Set("User-Agent", c.userAgent)
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
		request.Header["Idempotency-Key"] = nil // not sent, but lets net/http retry the POST if an idle connection was closed
	}
	if token := c.token.current(); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	return request, nil
}

// lenient ignores unknown fields, so that the client can read the responses of a newer service.
var lenient = protojson.UnmarshalOptions{DiscardUnknown: true}

// decode parses a JSON response into resp. It rejects an object that has only unknown fields, so that JSON from another
// kind of server can't pass as a valid, empty response.
func decode(body []byte, resp proto.Message) error {
	if err := lenient.Unmarshal(body, resp); err != nil || proto.Size(resp) > 0 {
		return err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(body, &fields); err != nil || len(fields) == 0 {
		return err
	}
	for name := range fields {
		if resp.ProtoReflect().Descriptor().Fields().ByJSONName(name) != nil {
			return nil
		}
	}
	return errors.New("no field is known")
}
