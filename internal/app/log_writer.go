package app

import (
	"bytes"
	"io"
	"log/slog"
	"sync"
	"time"
)

const (
	// logPace is the longest time that a line stays in the buffer.
	logPace = 20 * time.Millisecond
	// maxBuffered is the size in bytes at which the buffer is written without waiting for logPace.
	maxBuffered = 64 << 10
	// logStuckAfter is how long one write may block before the log counts as stuck.
	logStuckAfter = time.Second
)

// A pacedWriter batches log lines to save system calls. With one system call per line, these writes would account for a
// sixth of the cost of a small API call. If the log has been idle, the writer writes a new line immediately. While more
// lines keep coming, it buffers them, and writes them every logPace, or as soon as they reach maxBuffered bytes.
//
// If a write blocks for logStuckAfter, the writer drops all lines until that write returns. It then logs how many lines it
// dropped. Dropping lines protects against a log collector that has stopped reading, which would otherwise block every
// call and keep the process from exiting.
type pacedWriter struct {
	mu       sync.Mutex
	w        io.Writer
	buffered bytes.Buffer
	pause    *time.Timer
	pausing  bool
	ended    bool

	stuck      bool
	dropped    int          // the number of lines dropped since the log got stuck
	dropLogger *slog.Logger // writes the warning about dropped lines into the buffer, regardless of log.level
}

func newPacedWriter(w io.Writer, format string) *pacedWriter {
	p := &pacedWriter{w: w}
	p.dropLogger = newLogger(&p.buffered, format, slog.LevelWarn)

	p.pause = time.AfterFunc(logPace, p.endPause)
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

	p.buffered.Write(line)
	switch {
	case p.ended, p.buffered.Len() >= maxBuffered:
		p.write()
	case !p.pausing:
		p.pausing = true
		p.pause.Reset(logPace)
		p.write()
	}

	return len(line), nil
}

// write sends the buffered lines to p.w. If that takes longer than logStuckAfter, it sets p.stuck and returns, while the
// output continues in the background. The caller holds p.mu.
func (p *pacedWriter) write() {
	lines := p.buffered.Bytes()
	if len(lines) == 0 {
		return
	}

	written := make(chan struct{})
	go func() {
		defer close(written)
		_, _ = p.w.Write(lines) // write errors are ignored, as in slog
	}()

	select {
	case <-written:
		p.buffered.Reset()
	case <-time.After(logStuckAfter):
		p.buffered = bytes.Buffer{} // the blocked write still needs the old bytes
		p.stuck = true
		go p.resumeAfter(written)
	}
}

// resumeAfter waits until the channel is closed, which means that the blocked write has returned. It then logs how many
// lines were dropped meanwhile, and accepts lines again.
func (p *pacedWriter) resumeAfter(written <-chan struct{}) {
	<-written

	p.mu.Lock()
	defer p.mu.Unlock()

	if p.dropped > 0 {
		p.dropLogger.Warn("dropped log lines, because nothing was reading the log", "lines", p.dropped)
	}

	p.stuck = false
	p.dropped = 0
	p.write()
}

// endPause runs at the end of a pause, which is a period of logPace in which lines are buffered. If the buffer has lines,
// endPause writes them and starts another pause.
func (p *pacedWriter) endPause() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.pausing = p.buffered.Len() > 0 && !p.ended
	if p.pausing {
		p.pause.Reset(logPace)
	}

	p.write()
}

// flush writes the buffered lines immediately.
func (p *pacedWriter) flush() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.write()
}

// end writes the buffered lines, and turns buffering off.
func (p *pacedWriter) end() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.ended = true
	p.write()
}
