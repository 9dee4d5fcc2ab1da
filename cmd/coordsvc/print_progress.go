package main

import (
	"fmt"
	"io"
	"time"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

// progress shows the progress of a lookup in one line of a terminal. The line disappears before
// the command prints results.
type progress struct {
	w       io.Writer
	visible bool
	total   int
	began   time.Time
}

const (
	// progressAfter is how long a lookup runs before the progress line appears.
	progressAfter = 500 * time.Millisecond
	progressEvery = 200 * time.Millisecond
	// countedKeys is how many keys a lookup must have for the progress line to show a count. Smaller lookups show only the
	// elapsed time.
	countedKeys = 100
)

func newProgress(w io.Writer, atTerminal bool, total int) *progress {
	return &progress{w: w, visible: atTerminal, total: total, began: time.Now()}
}

// showWhileWaiting shows the progress line until the caller calls the returned function, which clears the line.
func (p *progress) showWhileWaiting(done, failed int) func() {
	if !p.visible {
		return func() {}
	}
	stopped, cleared := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(cleared)
		p.show(done, failed, stopped)
	}()
	return func() {
		close(stopped)
		<-cleared
	}
}

// say prints a message that stays on the screen, unlike the progress line.
func (p *progress) say(text string) { fmt.Fprintln(p.w, "coordsvc: "+text) }

func (p *progress) show(done, failed int, stopped <-chan struct{}) {
	shown := false
	for {
		select {
		case <-time.After(progressEvery - time.Since(p.began)%progressEvery): // each of many calls may be shorter than that
			if elapsed := time.Since(p.began); elapsed >= progressAfter {
				fmt.Fprint(p.w, "\r\x1b[K"+progressLine(done, p.total, failed, elapsed))
				shown = true
			}
		case <-stopped:
			if shown {
				fmt.Fprint(p.w, "\r\x1b[K")
			}
			return
		}
	}
}

func progressLine(done, total, failed int, elapsed time.Duration) string {
	if total < countedKeys {
		return fmt.Sprintf("waiting for a response, %ds", int(elapsed.Seconds()))
	}
	line := fmt.Sprintf("%s of %s keys looked up", english.Number(done), english.Number(total))
	if failed > 0 {
		line += fmt.Sprintf(", %s failed", english.Number(failed))
	}
	return line + fmt.Sprintf(", %ds", int(elapsed.Seconds()))
}
