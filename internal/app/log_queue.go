package app

import (
	"bytes"
	"slices"
	"time"
)

const (
	// maxBatch is the most bytes in one write, unless a single line is longer. A Linux pipe takes a write of this size
	// either whole or not at all, so an exit leaves no partial line in it.
	maxBatch = 4 << 10
	// maxQueued is how many bytes may wait for the log's reader.
	maxQueued = 4 << 20
	// maxQueuedIfLagging replaces maxQueued once a line has waited for longer than maxLogLag. Otherwise a slow reader
	// would only ever get lines that are minutes old.
	maxQueuedIfLagging = 64 << 10
	maxLogLag          = time.Second
)

// A logBatch holds the whole lines for one write.
type logBatch struct {
	lines   []byte
	started time.Time
}

// A logQueue holds the log lines that have not been written yet, and drops them if the reader falls too far behind. It
// is not safe for concurrent use.
type logQueue struct {
	batches []logBatch // oldest first
	size    int        // in bytes
	dropped int        // the number of lines dropped since the last take
	spare   []byte     // the buffer of a batch that has been written, for the next batch; may be nil
}

// add appends a copy of line.
func (q *logQueue) add(line []byte) {
	hasRoom := len(q.batches) > 0 && len(q.newest().lines)+len(line) <= maxBatch
	if !hasRoom {
		q.batches = append(q.batches, logBatch{lines: slices.Grow(q.spare[:0], maxBatch), started: time.Now()})
		q.spare = nil
	}

	batch := q.newest()
	batch.lines = append(batch.lines, line...)
	q.size += len(line)

	isLagging := q.size > maxQueuedIfLagging && time.Since(q.batches[0].started) > maxLogLag
	if isLagging || q.size > maxQueued {
		q.dropBacklog()
	}
}

func (q *logQueue) newest() *logBatch { return &q.batches[len(q.batches)-1] }

// take removes the oldest batch, and returns its lines and the number of lines that were dropped just before them. The
// queue must not be empty.
func (q *logQueue) take() (lines []byte, dropped int) {
	lines = q.batches[0].lines
	dropped = q.dropped

	q.batches = slices.Delete(q.batches, 0, 1)
	q.size -= len(lines)
	q.dropped = 0
	return lines, dropped
}

// dropBacklog drops all batches except the newest. That gives the log a few long gaps instead of many short ones, and
// keeps its last line, which may say why the service has stopped.
func (q *logQueue) dropBacklog() {
	backlog := max(0, len(q.batches)-1)
	for _, batch := range q.batches[:backlog] {
		q.dropped += bytes.Count(batch.lines, []byte("\n"))
		q.size -= len(batch.lines)
	}

	q.batches = slices.Delete(q.batches, 0, backlog)
}
