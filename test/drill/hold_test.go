package drill

import (
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A hold keeps one broker's ListGroups responses in a proxy. A verdict waits for that response after it has read
// the ISRs. The zero value holds nothing.
type hold struct {
	mu           sync.Mutex
	target       string
	released     <-chan struct{}
	held         int
	lastResponse time.Time // of any broker and API
}

// begin holds the responses from target until released is closed.
func (h *hold) begin(target string, released <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()

	h.target = target
	h.released = released
	h.held = 0
}

// pass returns once the proxy may forward a response.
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

// checkWaiting returns an error until the calls seem to have all responses but the held ones.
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
