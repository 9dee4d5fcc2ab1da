package app

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
)

// A writeRecorder is an io.Writer that records the text of each Write call separately.
type writeRecorder struct {
	mu     sync.Mutex
	pieces []string
}

func (w *writeRecorder) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pieces = append(w.pieces, string(p))
	return len(p), nil
}

func (w *writeRecorder) taken() []string {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	pieces := w.pieces
	w.pieces = nil
	return pieces
}

func TestLogLinesThatArriveInQuickSuccessionAreWrittenTogether(t *testing.T) {
	type step struct {
		wait  time.Duration
		lines string // each letter is written as one log line
		want  []string
	}

	for name, steps := range map[string][]step{
		"occasional lines are written immediately": {
			{0, "a", []string{"a"}}, {logPace, "b", []string{"b"}}, {time.Hour, "c", []string{"c"}},
		},
		"lines that follow quickly are batched": {
			{0, "abc", []string{"a"}}, {logPace / 2, "d", nil}, {logPace / 2, "", []string{"bcd"}},
			{logPace / 2, "ef", nil}, {logPace / 2, "", []string{"ef"}},
			{2 * logPace, "g", []string{"g"}},
		},
		"a full buffer is flushed": {
			{0, "a" + strings.Repeat("b", maxBuffered+1), []string{"a", strings.Repeat("b", maxBuffered)}},
			{logPace, "", []string{"b"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &writeRecorder{}
				p := newPacedWriter(w, "text")

				for i, s := range steps {
					time.Sleep(s.wait)
					synctest.Wait()
					for _, c := range s.lines {
						n, err := p.Write([]byte(string(c)))
						require.NoError(t, err)
						require.Equal(t, 1, n)
					}
					require.Equal(t, s.want, w.taken(), "step %d", i)
				}
				p.end()
			})
		})
	}
}

func TestServiceLogBuffersInfoLinesAndFlushesOnWarningOrShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &writeRecorder{}
		ctx, cancel := context.WithCancel(t.Context())
		logger, err := NewServiceLog(ctx, w, config.Log{Level: "info", Format: "text"})
		require.NoError(t, err)
		defer logger.End()
		written := func() (messages []string) {
			for _, piece := range w.taken() {
				for line := range strings.Lines(piece) {
					_, message, _ := strings.Cut(line, " msg=")
					messages = append(messages, strings.TrimSpace(message))
				}
			}
			return messages
		}
		group := logger.With("n", 1).WithGroup("g")

		logger.Info("one")
		require.Equal(t, []string{"one"}, written())

		logger.Info("two")
		group.Info("three", "m", 2)
		require.Empty(t, written())
		group.Warn("four", "m", 2)
		require.Equal(t, []string{"two", "three n=1 g.m=2", "four n=1 g.m=2"}, written(), "a warning must be written immediately, after the buffered lines")

		logger.Debug("nothing")
		logger.Info("five")
		require.Empty(t, written())
		cancel()
		require.Equal(t, []string{"five"}, written(), "shutdown must flush the buffered lines")

		logger.Info("six")
		logger.Info("seven")
		require.Equal(t, []string{"six", "seven"}, written())
	})

	_, err := NewServiceLog(t.Context(), &writeRecorder{}, config.Log{Level: "loud"})
	require.ErrorContains(t, err, "log.level")
}

func TestServiceLogKeepsAllLinesOfEachConcurrentWriterInOrder(t *testing.T) {
	w := &writeRecorder{}
	logger, err := NewServiceLog(t.Context(), w, config.Log{Level: "info", Format: "json"})
	require.NoError(t, err)

	const loggers, lines = 8, 5_000
	var wg sync.WaitGroup
	for i := range loggers {
		wg.Go(func() {
			for j := range lines {
				level := slog.LevelInfo
				if j%1_000 == 0 {
					level = slog.LevelWarn
				}
				logger.Log(t.Context(), level, fmt.Sprintf("%d:%d", i, j))
			}
		})
	}
	wg.Wait()
	logger.End()

	next := make([]int, loggers)
	total := 0
	for line := range strings.Lines(strings.Join(w.pieces, "")) {
		var i, j int
		_, message, _ := strings.Cut(line, `"msg":"`)
		_, err := fmt.Sscanf(message, "%d:%d", &i, &j)
		require.NoError(t, err, "%q", line)
		require.Equal(t, next[i], j, "each goroutine's lines must stay in order")
		next[i]++
		total++
	}
	require.Equal(t, loggers*lines, total)
	require.Less(t, len(w.pieces), total/10)
}

// A blockedWriter simulates a log collector that has stopped reading: Write blocks until the resume channel is closed.
type blockedWriter struct {
	writeRecorder

	resume chan struct{}
}

func (r *blockedWriter) Write(p []byte) (int, error) {
	<-r.resume
	return r.writeRecorder.Write(p)
}

func TestLoggerDropsLinesWhileItsOutputIsBlockedAndReportsHowMany(t *testing.T) {
	for format, want := range map[string]string{
		"text": `^.* msg=first\n.* level=WARN msg="dropped log lines.*" lines=10000\n.* msg=last\n$`,
		"json": `^{.*"msg":"first"}\n{.*"level":"WARN","msg":"dropped log lines.*","lines":10000}\n{.*"msg":"last"}\n$`,
	} {
		synctest.Test(t, func(t *testing.T) {
			reader := &blockedWriter{resume: make(chan struct{})}
			log, err := NewServiceLog(t.Context(), reader, config.Log{Level: "error", Format: format})
			require.NoError(t, err)
			log.End() // turns off batching: its timer would wait for the blocked write's mutex, which stops synctest's clock

			began := time.Now()
			log.Error("first")
			for range 10_000 {
				log.Error("lost")
			}
			log.End()
			require.Equal(t, time.Second, time.Since(began), "the logger must wait only once while its output is blocked")

			close(reader.resume)
			beforeNextLine := reader.taken()
			require.Len(t, beforeNextLine, 2, "the number of dropped lines must be logged without waiting for another line")

			log.Error("last")
			require.Regexp(t, want, strings.Join(append(beforeNextLine, reader.taken()...), ""))
		})
	}
}

func TestLogLosesNoLinesIfItsWriterBlocksBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader := &blockedWriter{resume: make(chan struct{})}
		log, err := NewServiceLog(t.Context(), reader, config.Log{Level: "info", Format: "text"})
		require.NoError(t, err)
		log.End() // turns off batching: its timer would wait for the blocked write's mutex, which stops synctest's clock
		time.AfterFunc(990*time.Millisecond, func() { close(reader.resume) })

		for range 1000 {
			log.Info("kept")
		}

		written := strings.Join(reader.taken(), "")
		require.Equal(t, 1000, strings.Count(written, "msg=kept\n"))
		require.NotContains(t, written, "dropped")
	})
}
