package drill

import (
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A hold pauses an ok-to-stop or is-whole call midway, so that the drill can change an ISR during the call. Both calls
// read the ISRs and then send ListGroups, so the hold makes a proxy delay one broker's ListGroups responses. The zero
// value delays nothing.
type hold struct {
	mu           sync.Mutex
	target       string
	released     <-chan struct{}
	held         int
	lastResponse time.Time // when the proxy last got a response, from any broker and for any API
}

// begin holds back the ListGroups responses from the target broker until the given channel is closed.
func (h *hold) begin(target string, released <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()

	h.target = target
	h.released = released
	h.held = 0
}

// pass blocks until the proxy may forward a response from target.
func (h *hold) pass(target string, api kmsg.Key) {
	h.mu.Lock()
	h.lastResponse = time.Now()
	released := h.released
	mustWait := target == h.target && api == kmsg.ListGroups
	if mustWait {
		h.held++
	}
	h.mu.Unlock()

	if mustWait {
		<-released
	}
}

// checkWaiting returns an error unless coordsvc seems to be waiting only for ListGroups: the proxy is holding back a
// ListGroups response, and no broker has responded to anything for half a second.
func (h *hold) checkWaiting() error {
	const silence = 500 * time.Millisecond

	h.mu.Lock()
	defer h.mu.Unlock()

	switch {
	case h.held == 0:
		return errors.New("coordsvc sent no ListGroups request whose response the proxy could hold")
	case time.Since(h.lastResponse) < silence:
		return errors.New("coordsvc keeps sending requests while it waits for ListGroups")
	default:
		return nil
	}
}
