package server

import (
	"context"
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/internal/server/connlimit"
	"github.com/coordsvc/coordsvc/internal/telemetry"
)

// restCall is one request at the REST port.
type restCall struct {
	requestID string
	w         http.ResponseWriter
	r         *http.Request // as received, including the query and the body, which the gateway does not see

	path    map[string]string // values from the path, by field
	request proto.Message     // the API request, which the read method fills

	isConsolePage bool        // the request is for a console page, which builds its own API requests
	record        *callRecord // the record of the latest API call; nil until the interceptors run
	unreadable    bool        // the query or the body was refused
	hasReadBody   bool        // readBody has reached the end of the body
	permit        *permit     // nil before the call is admitted, and after releasePermitEarly
}

type restCallKey struct{}

// restCallOf returns the REST request that ctx belongs to, or nil for a gRPC call.
func restCallOf(ctx context.Context) *restCall {
	c, _ := ctx.Value(restCallKey{}).(*restCall)
	return c
}

// admit counts this HTTP request against the limit on calls in flight, and returns its [permit]. A console page makes
// several API calls in one HTTP request, and they all share one permit. A response occupies memory until it has been sent,
// so the permit is normally held until ServeHTTP ends (but see [restCall.releasePermitEarly]).
func (c *restCall) admit(l *limiter) (_ *permit, err error) {
	if c.permit == nil {
		c.permit, err = l.admit()
	}
	return c.permit, err
}

// releasePermitEarly releases a call's [permit] without waiting for the response to be written. Use it when the call has
// failed with RESOURCE_EXHAUSTED. If refused calls counted as in flight until their responses were written, a client that
// keeps retrying could fill the limit on calls in flight, and lock out other clients. For a console page,
// releasePermitEarly does nothing.
func (c *restCall) releasePermitEarly() {
	// All API calls of a console page share one permit, and the page may make more calls after one has failed. Those calls
	// still need the permit, so a page keeps it until its HTTP request ends.
	if !c.isConsolePage {
		c.permit.release()
		c.permit = nil
	}
}

// read implements unreadRequest. It fills c.request from the query of a GET or the body of a POST. For a console page, it
// only checks limits and reserves memory, because the console fills in its API requests itself.
func (c *restCall) read(_ context.Context, l *limiter, memory *reservation) error {
	if c.isConsolePage {
		return c.reservePage(l, memory)
	}
	err := c.readFields(l, memory)
	c.unreadable = err != nil
	return err
}

func (c *restCall) readFields(l *limiter, memory *reservation) error {
	fields := newRequestFields(c.request, c.path)
	if c.r.Method == http.MethodPost {
		if c.r.URL.RawQuery != "" {
			return refuse(codes.InvalidArgument, "INVALID_QUERY", "a POST takes no query parameters; send all fields in the body, including cluster, such as %s", bodyExample)
		}
		if err := checkContentType(c.r.Header); err != nil {
			return err
		}
		body, err := c.readBody(l, memory)
		if err != nil {
			return err
		}
		if err := readJSON(body, fields, l); err != nil {
			return err
		}
	} else {
		if err := memory.take(memoryPerByte * int64(len(c.r.RequestURI))); err != nil {
			return err
		}
		if err := readQuery(c.r.URL.RawQuery, fields); err != nil {
			return err
		}
	}
	if keys := fields.values["keys"]; keys != nil {
		if err := l.reserveKeys(len(keys), memory); err != nil {
			return err
		}
	}
	if err := fields.fill(); err != nil {
		return err
	}

	if c.r.Method != http.MethodPost && c.r.ContentLength != 0 {
		return c.checkGETBody(l, memory)
	}
	return nil
}

// readQuery parses a URL query into fields. If the request type has a field named key, that field is required.
func readQuery(query string, fields *requestFields) error {
	if err := readPairs(query, fields); err != nil {
		return err
	}

	return fields.requireKey()
}

// readPairs parses the name=value pairs of a URL query or a form into fields. Unlike net/url, it treats a semicolon as
// part of a value.
func readPairs(query string, fields *requestFields) error {
	for pair := range strings.SplitSeq(query, "&") {
		if pair == "" {
			continue
		}

		rawName, rawValue, _ := strings.Cut(pair, "=")
		name, err := unescapeQuery(rawName)
		if err != nil {
			return err
		}
		value, err := unescapeQuery(rawValue)
		if err != nil {
			return err
		}

		field, err := fields.findParameter(name, value)
		if err != nil {
			return err
		}
		if err := fields.add(field, value); err != nil {
			return err
		}
	}
	return nil
}

func unescapeQuery(raw string) (string, error) {
	text, err := url.QueryUnescape(raw)
	switch {
	case err != nil:
		return "", refuse(codes.InvalidArgument, "INVALID_QUERY", "cannot read the query: %s; write a percent sign as %%25", err)
	case !utf8.ValidString(text):
		return "", refuse(codes.InvalidArgument, "INVALID_QUERY", "%q in the query is not UTF-8; percent-encode the bytes of UTF-8 text", clip(raw))
	}
	return text, nil
}

// readBody reads the request body. It first reserves memory for the Content-Length, so that a body that doesn't fit is
// refused before it is read. For a chunked body, it reserves memory as the bytes arrive.
//
// After an error, readBody deliberately doesn't clear the read deadline. If only a little of the body is still unread,
// net/http reads it before sending the response, and the deadline limits how long that can take.
func (c *restCall) readBody(l *limiter, memory *reservation) ([]byte, error) {
	limit, length := int64(l.maxMessageBytes), c.r.ContentLength
	if length > limit {
		return nil, l.tooLarge(length)
	}
	connection := http.NewResponseController(c.w)
	timeout := l.bodyTimeout()
	pausedBefore := connlimit.Paused(c.r.Context())
	_ = connection.SetReadDeadline(time.Now().Add(timeout)) // a test's ResponseRecorder doesn't support deadlines

	body := http.MaxBytesReader(c.w, c.r.Body, limit)
	reserved := max(length, 0)
	if err := memory.take(memoryPerByte * reserved); err != nil {
		return nil, err
	}

	text, err := io.ReadAll(&reservingReader{from: body, memory: memory, reserved: reserved})
	var overLimit *http.MaxBytesError
	switch {
	case err == nil:
		c.hasReadBody = true
		// net/http cancels the call when the read deadline passes, so move the deadline past the end of the call.
		_ = connection.SetReadDeadline(time.Now().Add(l.maxTimeout + writeSlack))
		return text, nil
	case status.Code(err) == codes.ResourceExhausted:
		return nil, err
	case errors.As(err, &overLimit):
		return nil, l.tooLarge(-1)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, l.bodyTimedOut(c.r.Context(), timeout, pausedBefore)
	default:
		return nil, refuse(codes.InvalidArgument, "INCOMPLETE_BODY", "the body did not arrive completely: %s", err)
	}
}

// charsets are the accepted values of a body's charset: none, UTF-8, or its subset ASCII.
var charsets = []string{"", "utf-8", "utf8", "us-ascii"}

// checkContentType requires headers that declare the body as uncompressed JSON in UTF-8. This also keeps HTML forms on
// other sites from calling the API, because a form can't send the content type application/json.
func checkContentType(h http.Header) error {
	// If a header occurs twice, join its values, which makes the check fail. Picking one value would be unsafe, because
	// programs disagree on which one counts.
	if encoding := strings.Join(h.Values("Content-Encoding"), ", "); encoding != "" && !strings.EqualFold(encoding, "identity") {
		return refuse(codes.InvalidArgument, "UNSUPPORTED_MEDIA_TYPE", "the body has Content-Encoding %q; send it uncompressed", clip(encoding))
	}
	given := strings.Join(h.Values("Content-Type"), ", ")
	mediaType, attributes, err := mime.ParseMediaType(given)
	charset := strings.ToLower(attributes["charset"])
	if err != nil || mediaType != jsonContentType || !slices.Contains(charsets, charset) {
		return refuse(codes.InvalidArgument, "UNSUPPORTED_MEDIA_TYPE",
			"the body has Content-Type %q; send application/json in UTF-8 (curl -H 'Content-Type: application/json')", clip(given))
	}
	return nil
}

func protocolOf(ctx context.Context) string {
	if recordOf(ctx).rest != nil {
		return telemetry.REST
	}
	return telemetry.GRPC
}
