package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sync/errgroup"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

// checkAllGroups is the command that docs/troubleshooting.md recommends under "Check all groups".
const checkAllGroups = "coordsvc keys -o name | coordsvc explain --strict -"

const (
	explainedGroups = 10_000
	// smokeGroups is above 500, so that --strict has to make further calls in a smoke run too.
	smokeGroups = 600
	// warmUpChecks is how often the command runs untimed, for the brokers' JIT compiler.
	warmUpChecks = 3
)

// explain measures how long checkAllGroups takes, on real Kafka or, in a smoke run, on simulated brokers.
func (b *bench) explain(ctx context.Context) error {
	if b.smoke {
		c, err := democluster.Start(democluster.Layout{Brokers: brokersOfRows, Groups: democluster.Names(smokeGroups)})
		if err != nil {
			return err
		}
		defer c.Close()
		return b.timeChecks(ctx, c.Addrs(), smokeGroups)
	}

	c, err := b.cluster(ctx, batchedKafka)
	if err != nil {
		return err
	}
	defer c.stop()

	b.progress("creating %d groups", explainedGroups)
	if err := createGroups(ctx, c.bootstrap, democluster.Names(explainedGroups)); err != nil {
		return fmt.Errorf("create the groups: %w", err)
	}
	return b.timeChecks(ctx, c.bootstrap, explainedGroups)
}

// createGroups creates a topic with ten partitions, and commits each group's offsets for all of them.
func createGroups(ctx context.Context, bootstrap, groups []string) error {
	const topic, partitions = "orders", 10
	// A broker handles one request per connection at a time, so each committer has its own client.
	const committers = 32

	admins := make([]*kadm.Client, committers)
	for n := range admins {
		// Newer versions of OffsetCommit identify topics by id, but these offsets have only the topic's name.
		admin, err := kadm.NewOptClient(kgo.SeedBrokers(bootstrap...), kgo.MaxVersions(kversion.V3_7_0()))
		if err != nil {
			return err
		}
		defer admin.Close()
		admins[n] = admin
	}

	if _, err := admins[0].CreateTopic(ctx, partitions, brokersOfRows, nil, topic); err != nil {
		return err
	}
	var offsets kadm.Offsets
	for partition := range int32(partitions) {
		offsets.AddOffset(topic, partition, 0, -1)
	}

	commits, ctx := errgroup.WithContext(ctx)
	for first, admin := range admins {
		commits.Go(func() error {
			for n := first; n < len(groups); n += committers {
				if err := commitOffsets(ctx, admin, groups[n], offsets); err != nil {
					return fmt.Errorf("%s: %w", groups[n], err)
				}
			}
			return nil
		})
	}
	return commits.Wait()
}

// commitOffsets tries for a few seconds, because a coordinator may not know the new topic yet.
func commitOffsets(ctx context.Context, admin *kadm.Client, group string, offsets kadm.Offsets) (err error) {
	for range 50 {
		err = admin.CommitAllOffsets(ctx, group, offsets)
		if err == nil || ctx.Err() != nil {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	return err
}

func (b *bench) timeChecks(ctx context.Context, bootstrap []string, groups int) error {
	for round := range warmUpChecks + b.rounds {
		began := time.Now()
		if err := b.checkGroups(ctx, bootstrap, groups); err != nil {
			return err
		}
		took := time.Since(began)

		b.progress("explain --strict of %d groups: %v", groups, took.Round(time.Millisecond))
		if round >= warmUpChecks {
			b.record("explain --strict", ourName, callTime, ms(took))
		}
	}
	return nil
}

// checkGroups runs checkAllGroups. It returns an error unless the command says that all groups are healthy, and nothing
// else, because a check that was skipped would save time.
func (b *bench) checkGroups(ctx context.Context, bootstrap []string, groups int) error {
	dir := filepath.Dir(b.program)
	cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c", checkAllGroups)
	cmd.Env = append(cleanEnviron(),
		"PATH="+dir+":"+os.Getenv("PATH"),
		"XDG_CONFIG_HOME="+dir, // hides the user's own settings
		"COORDSVC_KAFKA_BROKERS="+strings.Join(bootstrap, ","),
	)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%.2000s", checkAllGroups, err, out)
	}

	want := fmt.Sprintf("%[1]s of %[1]s groups have a working coordinator and no known problem.\n", number(float64(groups)))
	if string(out) != want {
		return fmt.Errorf("%s printed %.2000q instead of %q", checkAllGroups, out, want)
	}
	return nil
}
