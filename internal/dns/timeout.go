package dns

import (
	"context"
	"sync"
	"time"
)

// WithTimeout is like [context.WithTimeout], but time spent waiting for DNS doesn't count. The timeout is paused while a
// DNS query uses the returned context. The parent's deadline still applies, and is the only deadline that the returned
// context's Deadline method reports.
func WithTimeout(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	watch := new(Watch)
	ctx := &timeoutContext{Context: watch.Attach(parent), done: make(chan struct{})}
	if err := parent.Err(); err != nil {
		ctx.end(err)
	}

	due := time.Now().Add(timeout)
	timer := time.AfterFunc(timeout, func() { ctx.end(context.DeadlineExceeded) })
	watch.onChange = func(waiting bool) {
		if waiting {
			timer.Stop()
		} else if ctx.Err() == nil {
			timer.Reset(time.Until(due) + watch.total)
		}
	}

	stopSharing := watch.ShareWith(parent)
	leaveParent := context.AfterFunc(parent, func() { ctx.end(parent.Err()) })

	return ctx, func() {
		ctx.end(context.Canceled)
		leaveParent()
		stopSharing()
		timer.Stop()
	}
}

// A timeoutContext is a context whose timeout can be paused. [context.WithTimeout] won't do, because its deadline can't be
// moved. Neither will [context.WithCancel] with a timer, because the error would be [context.Canceled] instead of
// [context.DeadlineExceeded].
type timeoutContext struct {
	context.Context

	once sync.Once
	done chan struct{}
	err  error // set before done is closed
}

func (c *timeoutContext) end(err error) {
	c.once.Do(func() {
		c.err = err
		close(c.done)
	})
}

func (c *timeoutContext) Done() <-chan struct{} { return c.done }

func (c *timeoutContext) Err() error {
	select {
	case <-c.done:
		return c.err
	default:
		return nil
	}
}
