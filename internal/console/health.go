package console

import (
	"context"
	"time"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// A health is the short form of the screen Brokers, for the start page.
type health struct {
	Tone            tone
	Headline, Cause string
	Problems        []notice
}

const (
	// healthTimeout is short, because nobody has asked for the health.
	healthTimeout  = 2 * time.Second
	healthProblems = 3
)

func (p *page) health(ctx context.Context) *health {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	brokers := brokersScreen{sort: "broker", req: coordsvcv1.ListPartitionsRequest{Cluster: p.Cluster.GetName()}}
	a, err := brokers.answer(ctx, p)
	if err != nil {
		return &health{Tone: warn, Headline: "coordsvc could not check the cluster"}
	}
	h := &health{Tone: fine, Headline: a.Title(), Cause: a.Cause, Problems: a.Notices[:min(len(a.Notices), healthProblems)]}
	for _, n := range a.Notices {
		if severity[n.Tone] > severity[h.Tone] {
			h.Tone = n.Tone
		}
	}
	return h
}
