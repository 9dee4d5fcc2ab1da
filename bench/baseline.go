package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// beforePartitions is the last commit that sent every key to Kafka.
const beforePartitions = "120d376"

// build builds coordsvc from a source tree.
func build(tree, program string) error {
	cmd := exec.Command("go", "build", "-C", tree, "-trimpath", "-o", program, "./cmd/coordsvc")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build coordsvc: %w\n%s", err, out)
	}
	return nil
}

// buildBaseline returns the program of the commit to compare with.
func (b *bench) buildBaseline() (program string, err error) {
	if b.smoke { // needs no history
		return b.program, nil
	}
	tree := filepath.Join(filepath.Dir(b.program), "baseline")
	for _, args := range [][]string{{"clone", "--quiet", "--no-checkout", "..", tree}, {"-C", tree, "checkout", "--quiet", b.baseline}} {
		if out, err := exec.Command("git", args...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("check out %s (flag -baseline): %w\n%s", b.baseline, err, out)
		}
	}
	program = filepath.Join(tree, "coordsvc")
	return program, build(tree, program)
}

// onACLs is part 8: calls that cannot be looked up by partition must not pay for that feature.
func (b *bench) onACLs(ctx context.Context) error {
	program, err := b.buildBaseline()
	if err != nil {
		return err
	}
	return b.onKafka(ctx, aclKafka, part{"8", func(c *cluster) error { return b.againstBaseline(c, program) }})
}

func (b *bench) againstBaseline(c *cluster, program string) error {
	t := &team{b: b, c: c}
	defer t.stop()
	old := t.coordsvcWith(program, nil, "commit "+b.baseline, connectionsOfCallers, logQuiet...)
	ours := t.coordsvc("coordsvc", connectionsOfCallers, logQuiet...)
	if t.err != nil {
		return t.err
	}
	precise := *b // a tenth is within the noise of a few rounds
	precise.rounds *= 3
	add := b.report.section("8", "Calls that send every key ("+c.name+")")
	for _, m := range []struct {
		what string
		load load
	}{
		{"one caller, 10,000 keys", b.load(1, 10_000)}, {"4 callers, 1,000 keys", b.load(4, 1000)},
		{"one caller, one key", b.load(1, 1)}, {"64 callers, one key", b.load(64, 1)},
	} {
		r, err := precise.compare(m.what, c, m.load, c.keyset, ours, old)
		if err != nil {
			return err
		}
		add(b.judged(c, ours, m.load, compared(m.what+": keys/s", old.name, r.of(ours, keysPerSecond), r.of(old, keysPerSecond)).aims(atLeast(0.9),
			r.budget(ours, old), "find the commit that costs the time, with the flag -baseline")))
	}
	return nil
}
