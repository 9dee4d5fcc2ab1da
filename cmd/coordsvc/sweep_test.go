package main

import (
	"bytes"
	"crypto/sha256"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestSweep ("the sweep") injects a network fault into one kind of request at a time, and compares the command's result
// with that of a run without the fault. sweep_rules_test.go defines which differences count as failures.
//
// To reproduce a failure, add a case to TestCommandsDoNotMisleadIfABrokerDisconnectsOrStopsResponding. The failure
// message gives the scene (the simulated cluster's state), the command and the fault. Run that test many times with
// -count, because coordsvc chooses brokers at random.
var (
	sweepRuns = flag.Int("sweep", 25, "how many faults the sweep tries")
	sweepSeed = flag.Uint64("sweep-seed", 1, "chooses the faults of the sweep")
)

// serviceRunEvery makes TestSweep test a long-running service in one out of this many runs. The other runs test a single
// command, which is much faster.
const serviceRunEvery = 25

// A sweepRun records what coordsvc did under one injected [fault]: the results of the commands, and the requests that it
// sent to Kafka while the fault was active.
type sweepRun struct {
	during []sweepAnswer
	after  []sweepAnswer // the results a minute after the fault has ended; only for a service
	sent   requestCounts
	hits   int

	hitTopicConfigs bool
}

func commandsIn(scene string) []string {
	return []string{"lookup billing-daily", "lookup --type=transaction billing-daily", okToStopCommandFor(scene), "is-whole --strict", "explain billing-daily", "keys"}
}

func playCommand(t *testing.T, scene, command string, f fault) (r sweepRun) {
	simulate(t, func(t *testing.T, n network) {
		s, link := n.startSweepScene(t, scene)
		link.set(f)

		r.during = answersTo(t, s.run, command)
		r.sent, r.hits = link.set(fault{})
		r.hitTopicConfigs = link.hitTopicConfigs.Load()
	})

	return r
}

// faultDuration is how long [playService] keeps a fault active. playService waits this long, however quickly the commands
// finish, so that runs with and without a fault take the same time. That matters because some results depend on elapsed
// time. For example, coordsvc reports a broker's address as wrong only after a while. Keep this value longer than the
// commands take.
const faultDuration = 35 * time.Second

// playService starts a service, and injects the fault once the service has run for the given time. It runs all commands
// during the fault, and again a minute after the fault has ended.
func playService(t *testing.T, scene string, age time.Duration, f fault) (r sweepRun) {
	simulate(t, func(t *testing.T, n network) {
		s, link := n.startSweepScene(t, scene)
		if age == 0 {
			link.set(f)
			s.serve(t)
		} else {
			s.serve(t)
			time.Sleep(age)
			link.set(f)
		}

		end := time.After(faultDuration)
		r.during = answersTo(t, s.runViaService, commandsIn(scene)...)
		<-end
		r.sent, r.hits = link.set(fault{})
		r.hitTopicConfigs = link.hitTopicConfigs.Load()

		time.Sleep(time.Minute)
		r.after = answersTo(t, s.runViaService, commandsIn(scene)...)
	})

	return r
}

// A sweepTarget is what [TestSweep] runs while the network to Kafka is faulty: either one coordsvc command or a
// long-running coordsvc service. Its scene field names the state of the simulated cluster.
type sweepTarget struct {
	scene   string
	command string        // "" for a service
	age     time.Duration // how long the service runs before the fault begins
}

func (target sweepTarget) String() string {
	if target.command == "" {
		return fmt.Sprintf("%s/service after %s", target.scene, target.age)
	}

	return target.scene + "/" + target.command
}

func (target sweepTarget) play(t *testing.T, f fault) sweepRun {
	if target.command == "" {
		return playService(t, target.scene, target.age, f)
	}

	return playCommand(t, target.scene, target.command, f)
}

// drawTargets picks a random [sweepTarget] for each run of TestSweep. A run tries one fault. The result says how many
// runs each target gets.
func drawTargets() map[sweepTarget]int {
	random := rand.New(rand.NewPCG(*sweepSeed, 0))
	names := slices.Concat(sweepScenes(), slices.Repeat(slices.Sorted(maps.Keys(unevenScenes)), 2)) // favor unevenScenes, where one failed request can hide the problem
	ages := []time.Duration{0, 0, 2 * time.Minute, 11 * time.Minute}                                // after 11 minutes, the pool's cached API versions have expired

	draws := map[sweepTarget]int{}
	for n := range *sweepRuns {
		target := sweepTarget{scene: names[random.IntN(len(names))]}
		if n%serviceRunEvery == 0 {
			target.age = ages[random.IntN(len(ages))]
		} else {
			commands := append(commandsIn(target.scene), okToStopCommandFor(target.scene), "is-whole --strict") // favor ok-to-stop and is-whole, which send the most requests
			target.command = commands[random.IntN(len(commands))]
		}

		draws[target]++
	}

	return draws
}

// shuffle returns the faults in the order in which the sweep tries them. The list varies a little from run to run, because
// coordsvc chooses brokers at random. Sorting by a hash keeps the other faults in their order, so that a seed draws
// mostly the same faults each time.
func (target sweepTarget) shuffle(faults []fault) []fault {
	hashes := map[fault][]byte{}
	for _, f := range faults {
		hash := sha256.Sum256(fmt.Appendln(nil, *sweepSeed, target, f))
		hashes[f] = hash[:]
	}

	return slices.SortedFunc(slices.Values(faults), func(a, b fault) int { return bytes.Compare(hashes[a], hashes[b]) })
}

// TestSweep injects random network faults, and checks that no command gives a misleading result, apart from the exceptions
// in sweepRun.isAccepted (sweep_rules_test.go).
func TestSweep(t *testing.T) {
	t.Parallel()

	var runs, services, disturbed atomic.Int32
	t.Cleanup(func() {
		t.Logf("%d runs, %d of them of a service; requests failed in %d", runs.Load(), services.Load(), disturbed.Load())

		const enoughToJudge = 20 // with fewer runs, as when -run selects some subtests, the ratio below means little
		if runs.Load() >= enoughToJudge {
			require.Greater(t, disturbed.Load(), runs.Load()/4, "too few of the injected faults affected a request")
		}
	})

	// First check that fault injection works: if a fault hits every FindCoordinator request, the lookup must fail. The
	// random faults below can't show that, because they may be harmless.
	for _, how := range []faultKind{closed, silenced, cutShort} {
		got := playCommand(t, "staging", "lookup billing-daily", fault{"FindCoordinator", how, 0, always, 0})
		require.NotEqual(t, exitOK, got.during[0].code, "the link did not inject the fault %q", how)
	}

	for target, draws := range drawTargets() {
		t.Run(target.String(), func(t *testing.T) {
			t.Parallel()

			want := target.play(t, fault{})
			faults := target.shuffle(want.sent.faults())

			for n := range draws {
				f := faults[n%len(faults)]
				got := target.play(t, f)
				checkRun(t, target, f, want, got)

				runs.Add(1)
				if target.command == "" {
					services.Add(1)
				}
				if got.hits > 0 {
					disturbed.Add(1)
				}
			}
		})
	}
}

func TestCommandsDoNotMisleadIfABrokerDisconnectsOrStopsResponding(t *testing.T) {
	t.Parallel()

	const stop, whole, service = "ok-to-stop 2 --strict", "is-whole --strict", ""
	for _, tc := range []struct {
		scene, command string
		fault          fault
		facts          string // a substring of the first command's sweepAnswer.facts
	}{
		{"controllers", "ok-to-stop 1 --strict", fault{"ApiVersions", closed, 0, 2, 0}, "NOT_SAFE NO_MAJORITY"},
		{"staging", service, fault{"ApiVersions", closed, 0, 2, 0}, ""},
		{"stale", stop, fault{"ApiVersions", closed, 0, 1, 3}, "WAIT BROKER_CUT_OFF"},
		{"stale", service, fault{"ApiVersions", closed, 0, 1, 3}, ""},
		{"staging", stop, fault{"ApiVersions", closed, 0, 1, 3}, "SAFE"},
		{"staging", whole, fault{"ApiVersions", closed, 1, always, 0}, ""},
		{"behind", whole, fault{"ListGroups", silenced, 0, 1, 1}, "whole=false"},
		{"one-resized", stop, fault{"FindCoordinator", closed, 0, 1, 3}, "NOT_SAFE PARTITIONS_CHANGED"},
		{"one-resized", stop, fault{"FindCoordinator", closed, 0, always, 3}, "UNKNOWN"},
		{"one-stricter", stop, fault{"DescribeConfigs", closed, 0, always, 3}, "UNKNOWN"},
		{"one-stricter-zk", stop, fault{"DescribeConfigs", closed, 0, 3, 3}, ""},
		{"staging", stop, fault{"ApiVersions", cutShort, 0, 1, 0}, "SAFE"},
		{"empty", stop, fault{"Metadata", closed, 0, 1, 3}, "SAFE"},
		{"no-listener", "ok-to-stop 4", fault{"DescribeQuorum", closed, 0, always, 0}, "NOT_SAFE WRITES_FAIL"},
		{"no-listener-hidden", "explain billing-daily", fault{"ApiVersions", closed, 0, always, 0}, "exit 3"},
		{"no-controllers", "explain billing-daily", fault{"Metadata", closed, 5, 3, 1}, "COMMITS_FAIL"},
		{"no-controllers", "explain billing-daily", fault{"DescribeQuorum", closed, 1, always, 0}, "COMMITS_FAIL"},
		{"no-quorum", "is-whole --ignore-quorum", fault{"DescribeQuorum", cutShort, 1, always, 0}, "QUORUM_SILENT"},
		{"one-unlisted", stop, fault{"OffsetFetch", silenced, 0, 1, 0}, "UNKNOWN PARTITIONS_NOT_SEEN"},
		{"one-unlisted", "keys", fault{"Metadata", silenced, 3, 4, 0}, ""},
		{"one-unlisted", "keys", fault{"OffsetFetch", silenced, 0, 1, 0}, "exit 3"},
		{"one-refuses-shares", stop, fault{"ReadShareGroupStateSummary", closed, 0, 1, 3}, "WAIT NOT_SERVED"},
		{"one-refuses-shares", stop, fault{"ReadShareGroupStateSummary", silenced, 0, 1, 3}, "UNKNOWN TOPICS_NOT_SEEN"},
		{"one-refuses-shares", whole, fault{"Metadata", silenced, 5, 4, 3}, "whole=false"},
		{"old-single", service, fault{"DescribeConfigs", closed, 0, always, 0}, ""},
		{"zookeeper", service, fault{"FindCoordinator", silenced, 0, 1, 0}, ""},
		{"zookeeper", whole, fault{"dial", closed, 0, 1, 3}, "whole=true"},
		{"staging", "explain billing-daily", fault{"Metadata", silenced, 2, 4, 0}, ""},
		{"wrong-address", service, fault{"DescribeConfigs", closed, 0, always, 0}, ""},
	} {
		target := sweepTarget{scene: tc.scene, command: tc.command}
		t.Run(target.String()+"/"+tc.fault.String(), func(t *testing.T) {
			t.Parallel()

			got := target.play(t, tc.fault)

			require.NotZero(t, got.hits)
			require.Contains(t, got.during[0].facts, tc.facts, got.during[0].message)
			checkRun(t, target, tc.fault, target.play(t, fault{}), got)
		})
	}
}

// The commands must not report WRONG_ADDRESS for a broker that dies while the controller quorum is down. Such a broker
// looks like one with a misconfigured address, because Kafka keeps listing it while connections to it fail.
func TestDeadBrokerIsNotMistakenForAMisconfiguredAddress(t *testing.T) {
	t.Parallel()

	target := sweepTarget{scene: "no-controllers", age: 2 * time.Minute}
	got := target.play(t, fault{"DescribeQuorum", closed, 0, always, 0})

	require.NotZero(t, got.hits)
	for _, answer := range got.during {
		require.NotContains(t, answer.facts, "WRONG_ADDRESS", answer.command)
	}
}
