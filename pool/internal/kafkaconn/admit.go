package kafkaconn

import (
	"context"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Admit decides whether a connection reads a large response of so many bytes into resp. It may wait. The connection
// calls decoded when it no longer needs the bytes, also after an error.
type Admit func(ctx context.Context, resp kafkawire.Response, bytes int) (decoded func(), err error)

// largeResponse is the size above which a response needs admission, in bytes.
const largeResponse = 64 << 10

type admitKey struct{}

// WithAdmit returns a context whose exchanges call admit.
func WithAdmit(ctx context.Context, admit Admit) context.Context {
	return context.WithValue(ctx, admitKey{}, admit)
}

// AdmitOf returns the function of WithAdmit, or nil.
func AdmitOf(ctx context.Context) Admit {
	admit, _ := ctx.Value(admitKey{}).(Admit)
	return admit
}

// admit waits for the size of the next response, and makes room for it if the caller has the memory. It leaves a
// size above limit to the frameReader.
func (c *Conn) admit(resp kafkawire.Response, v kafkawire.Version, limit int) (decoded func(), err error) {
	err = c.in.want(sizeLength)
	c.unanswered = c.in.buffered() == 0
	if err != nil {
		return nil, c.lost(resp.APIKey(), v, err)
	}
	size, _ := c.in.announced()
	if size <= largeResponse || size > limit || AdmitOf(c.ctx) == nil {
		return func() {}, nil
	}
	c.observer.Responded(c.ready)
	if decoded, err = AdmitOf(c.ctx)(c.ctx, resp, size); err != nil {
		return nil, c.fail(Exhausted, resp.APIKey(), v, err)
	}
	c.waiting = false // the time for the admission was not the broker's
	c.in.grow(sizeLength + size)
	return decoded, nil
}
