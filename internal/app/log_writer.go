package app

import (
	"bytes"
	"io"
	"log/slog"
	"sync"
	"time"
)

const (
	// logPace is the maximum delay of a line.
	logPace = 20 * time.Millisecond
	// mostGathered is the maximum size of delayed lines, in bytes.
	mostGathered = 64 << 10
	// logStuckAfter is how long one write may block before the log counts as stuck.
	logStuckAfter = time.Second
)

// A pacedWriter writes a line immediately, and collects the next ones for logPace or up to
// mostGathered bytes. One system call per line would be a sixth of the cost of a small call.
//
// If a write blocks for logStuckAfter, the writer drops all lines until that write returns, and then logs their number.
// Otherwise a log collector that has stopped reading would block every call, and the exit too.
type pacedWriter struct {
	mu       sync.Mutex
	w        io.Writer
	gathered bytes.Buffer
	pause    *time.Timer
	pausing  bool
	ended    bool

	stuck   bool
	dropped int          // lines since the log got stuck
	own     *slog.Logger // appends to gathered, regardless of log.level
}

func newPacedWriter(w io.Writer, format string) *pacedWriter {
	p := &pacedWriter{w: w}
	p.own = newLogger(&p.gathered, format, slog.LevelWarn)

	p.pause = time.AfterFunc(logPace, p.paused)
	p.pause.Stop()
	return p
}

// Write implements [io.Writer] for whole lines. It never fails, because a logger has nowhere to report that.
func (p *pacedWriter) Write(line []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.stuck {
		p.dropped++
		return len(line), nil
	}

	p.gathered.Write(line)
	switch {
	case p.ended, p.gathered.Len() >= mostGathered:
		p.write()
	case !p.pausing:
		p.pausing = true
		p.pause.Reset(logPace)
		p.write()
	}

	return len(line), nil
}

// write writes the collected lines, and waits for at most logStuckAfter. The caller holds p.mu.
func (p *pacedWriter) write() {
	lines := p.gathered.Bytes()
	if len(lines) == 0 {
		return
	}

	written := make(chan struct{})
	go func() {
		defer close(written)
		_, _ = p.w.Write(lines) // as slog does with errors
	}()

	select {
	case <-written:
		p.gathered.Reset()
	case <-time.After(logStuckAfter):
		p.gathered = bytes.Buffer{} // the blocked write still needs the old bytes
		p.stuck = true
		go p.resumeAfter(written)
	}
}

// resumeAfter waits for the blocked write to return, and logs how many lines were dropped meanwhile.
func (p *pacedWriter) resumeAfter(written <-chan struct{}) {
	<-written

	p.mu.Lock()
	defer p.mu.Unlock()

	if p.dropped > 0 {
		p.own.Warn("dropped log lines, because nothing was reading the log", "lines", p.dropped)
	}

	p.stuck = false
	p.dropped = 0
	p.write()
}

// paused ends a pause. If there are new lines, it starts another one.
func (p *pacedWriter) paused() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.pausing = p.gathered.Len() > 0 && !p.ended
	if p.pausing {
		p.pause.Reset(logPace)
	}

	p.write()
}

// flush writes the collected lines immediately.
func (p *pacedWriter) flush() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.write()
}

// end makes the writer write every further line immediately.
func (p *pacedWriter) end() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.ended = true
	p.write()
}
