package main

import (
	"io"
	"time"
)

// remindEvery is the longest time for which --wait prints nothing.
const remindEvery = 20 * time.Second

// A waitProgress prints what --wait is waiting for: whenever that changes, and otherwise every remindEvery.
type waitProgress struct {
	w        io.Writer
	reminder *time.Timer
	state    string
	effects  []string // these count the partitions that are left
}

func newWaitProgress(w io.Writer) *waitProgress {
	return &waitProgress{w: w, reminder: time.NewTimer(remindEvery), state: "The first check has not finished yet."}
}

// update records the result of a check. Effects alone are left to the next reminder, because their counts can change
// with every check.
func (p *waitProgress) update(state string, effects []string) {
	p.effects = effects
	if state != p.state {
		p.state = state
		p.print("")
	}
}

// during runs work, and prints reminders until it returns.
func (p *waitProgress) during(work func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	for {
		select {
		case <-done:
			return
		case <-p.reminder.C:
			p.print("Still waiting. ")
		}
	}
}

func (p *waitProgress) print(prefix string) {
	printf(p.w, "%s %s%s\n", time.Now().Format(time.TimeOnly), prefix, p.state)
	for _, effect := range p.effects {
		printf(p.w, "  - %s\n", effect)
	}
	p.reminder.Reset(remindEvery)
}
