package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

// callsPerTurn is how many calls a lone caller makes to one contender before it turns to the next.
const callsPerTurn = 20

// compareLatency measures one caller with one key, and records each contender's median of each round under name.
//
// The time of such a call drifts from second to second by more than the contenders differ. So they take short turns within
// each round, and the drift affects them alike.
func (b *bench) compareLatency(name string, c *cluster, contenders ...*contender) error {
	b.progress("%s (%s)", name, c.name)
	if _, err := timeInTurns(c, contenders, 4*b.duration); err != nil { // to warm up
		return err
	}

	for range b.rounds {
		took, err := timeInTurns(c, contenders, 2*b.duration)
		if err != nil {
			return err
		}
		for x, calls := range took {
			b.record(name, x.name, p50, calls.median())
		}
	}
	return nil
}

// timeInTurns returns how long each call of each contender took, in ms.
func timeInTurns(c *cluster, contenders []*contender, duration time.Duration) (map[*contender]series, error) {
	ctx, cancel := context.WithTimeout(context.Background(), duration+gracePeriod)
	defer cancel()

	took := map[*contender]series{}
	for end := time.Now().Add(duration); time.Now().Before(end); {
		for _, n := range rand.Perm(len(contenders)) { // a fixed order would favor whoever follows a similar contender
			x := contenders[n]
			for range callsPerTurn {
				q := c.keyset.question(0, 1, len(took[x]), 1)
				begin := time.Now()
				if err := x.ask(ctx, 0, q); err != nil {
					return nil, fmt.Errorf("%s asked for one key: %w", x.name, err)
				}
				took[x] = append(took[x], ms(time.Since(begin)))
			}
		}
	}
	return took, nil
}
