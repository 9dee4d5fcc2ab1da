package main

import (
	"io"
	"time"
)

// gateFlags are the flags of ok-to-stop and is-whole.
type gateFlags struct {
	Strict       bool           `default:"true" negatable:"" help:"Fail if a missing permission cuts the check short (the default). --no-strict skips what coordsvc may not see, and says so."`
	Wait         time.Duration  `placeholder:"TIME" help:"Keep checking for up to this long, until the check has passed for --stable-for."`
	StableFor    *time.Duration `placeholder:"TIME" help:"How long the check must keep passing before --wait succeeds. Default: 30s."`
	IgnoreTopic  []string       `placeholder:"PATTERN" help:"Exclude these topics from the check. * matches any text. A pattern matches internal topics only if it begins with __."`
	IgnoreBroker []int32        `placeholder:"ID" help:"Don't wait for the replicas of a broker that won't come back."`
	IgnoreQuorum bool           `help:"Accept a stop that breaks the controller quorum, whether the quorum is too small or another controller is down. Also accept a quorum that coordsvc can't read, but not a quorum that is down."`

	IgnorePartitionCount bool `help:"Accept that a restart loses offsets if partitions were added to an internal topic. Save offsets first."`
}

// defaultStableFor is the default of --stable-for, which is how long a check must keep passing. It gives leaders and
// replicas time to settle after a restart.
const defaultStableFor = 30 * time.Second

// newGate validates the flags, and returns a [gate], which runs the check as --wait and --stable-for specify. Progress
// messages and hints go to the given writer.
func (f *gateFlags) newGate(progress io.Writer) (*gate, error) {
	g := &gate{limit: f.Wait, stableFor: defaultStableFor, progress: progress}
	printBrokerHints(progress, f.IgnoreBroker)
	if f.StableFor != nil {
		g.stableFor = *f.StableFor
	}
	switch {
	case f.Wait < 0:
		return nil, failf(exitUsage, "--wait is %s; it must be greater than zero", f.Wait)
	case g.stableFor < 0:
		return nil, failf(exitUsage, "--stable-for is %s; it must not be negative", g.stableFor)
	case f.Wait == 0 && f.StableFor != nil:
		return nil, failf(exitUsage, "--stable-for needs --wait; add --wait 10m")
	case f.Wait > 0 && f.Wait < g.stableFor:
		return nil, failf(exitUsage, "--wait %s is shorter than --stable-for %s, so it cannot succeed; wait longer, or lower --stable-for", f.Wait, g.stableFor)
	}
	return g, nil
}
