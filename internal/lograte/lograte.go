// Package lograte keeps a problem that affects every call or connection from flooding the log.
package lograte

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// A Limiter reports each problem at most once per minute, or per the interval of [Limiter.AllowEvery]. The zero value is
// ready to use, and it is safe for concurrent use.
type Limiter struct {
	mu   sync.Mutex
	last map[string]time.Time // when each problem was last reported
}

// Warn logs message as a warning. If it has already done so in the last minute, it logs the message at debug level.
func (l *Limiter) Warn(logger *slog.Logger, message string, args ...any) {
	level := slog.LevelDebug
	if l.Allow(message) {
		level = slog.LevelWarn
	}

	logger.Log(context.Background(), level, message, args...)
}

// Allow reports whether problem may be logged now. After it has allowed a problem, it refuses that problem for a minute.
// The Limiter never forgets a problem, so the text must not include details that vary, such as a client's address.
func (l *Limiter) Allow(problem string) bool { return l.AllowEvery(time.Minute, problem) }

// AllowEvery is like [Limiter.Allow], but refuses the problem for the given interval.
func (l *Limiter) AllowEvery(interval time.Duration, problem string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	if last, ok := l.last[problem]; ok && time.Since(last) < interval {
		return false
	}

	if l.last == nil {
		l.last = map[string]time.Time{}
	}
	l.last[problem] = time.Now()
	return true
}
