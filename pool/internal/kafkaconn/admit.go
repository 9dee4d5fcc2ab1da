package kafkaconn

import (
	"context"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Admit decides whether a connection may read a large response into resp, given the response's size in bytes. Admit may
// block until memory is free. To refuse the response, it returns an error. To allow the response, it returns a function.
// The connection calls that function once it no longer needs the raw bytes, even if reading or decoding has failed.
type Admit func(ctx context.Context, resp kafkawire.Response, bytes int) (decoded func(), err error)

// largeResponse is the size in bytes above which a connection asks [Admit] before it reads a response.
const largeResponse = 64 << 10

type admitKey struct{}

// WithAdmit returns a context that makes [Conn.Exchange] call the given function before it reads a large response.
func WithAdmit(ctx context.Context, admit Admit) context.Context {
	return context.WithValue(ctx, admitKey{}, admit)
}

// AdmitOf returns the function that [WithAdmit] has stored in ctx, or nil.
func AdmitOf(ctx context.Context) Admit {
	admit, _ := ctx.Value(admitKey{}).(Admit)
	return admit
}

// admit waits for the size of the next response. If the response is large, admit reserves memory for it through the
// context's [Admit] function, and allocates the buffer. It reserves nothing if the size exceeds limit, because the
// frameReader will reject that response. Call the returned function once the raw bytes are no longer needed.
func (c *Conn) admit(resp kafkawire.Response, v kafkawire.Version, limit int) (decoded func(), err error) {
	err = c.in.fill(sizeLength)
	c.unanswered = c.in.buffered() == 0
	if err != nil {
		return nil, c.failIO(resp.APIKey(), v, err)
	}
	size, _ := c.in.announced()
	if size <= largeResponse || size > limit || AdmitOf(c.ctx) == nil {
		return func() {}, nil
	}
	c.observer.Responded(c.ready)
	if decoded, err = AdmitOf(c.ctx)(c.ctx, resp, size); err != nil {
		return nil, c.fail(Exhausted, resp.APIKey(), v, err)
	}
	c.waiting = false // restart the timeout, so that the wait for memory doesn't count against the broker
	c.in.grow(sizeLength + size)
	return decoded, nil
}
