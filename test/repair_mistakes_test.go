package test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"
)

// saveTooLittle simulates an operator who runs the repair step that saves the leader epochs, but gives it a wrong log
// directory or too few hosts. The step must fail, and so must the leader election that follows it.
func (in *incident) saveTooLittle(hosts string) {
	firstHost, _, _ := strings.Cut(hosts, "\n")
	for host := range strings.Lines(hosts) {
		require.NoError(in.t, os.MkdirAll(filepath.Join(strings.TrimSpace(host), "wrong-1", "__cluster_metadata-0"), 0o700))
	}

	for _, mistake := range []struct{ hosts, logDirs, says string }{
		{hosts, "wrong-1", firstHost + " has no partition directories"},
		{firstHost + "\n", firstDisk + "*", "a host for each broker that is not lost: [1,2]"},
		{firstHost + "\n\n" + firstHost + "\n", firstDisk + "*", "a host for each broker that is not lost: [1,2]"},
	} {
		in.term.write("hosts.txt", mistake.hosts)
		in.term.set("LOG_DIRS", mistake.logDirs)

		out, err := in.term.try(in.saveStep.commands)
		require.Error(in.t, err, mistake)
		require.Contains(in.t, out, mistake.says)

		_, err = in.term.try(blockWith(in.t, repairsPage, "elect elect.json"))
		require.Error(in.t, err, "the election must not run")
	}

	in.term.write("before.json", "{}") // simulates a leftover file, which the next run of the step must overwrite
}

// saveAfterElection checks that an operator can't overwrite the saved leader epochs by mistake. The repair saves them in
// before.json ahead of the leader election, because later steps need the old epochs. Repeating the save after the election
// must leave the file unchanged.
func (in *incident) saveAfterElection() {
	saved := in.term.read("before.json")
	require.Contains(in.t, saved, "orders-0")

	in.term.run(in.saveStep.commands)
	require.Equal(in.t, saved, in.term.read("before.json"))
}

// enlargeCut adds 3,000 partitions to cut.json, the file in which the repair records where each log was truncated. The
// content is then too large for one command-line argument, so the test fails if a later repair step passes it as an
// argument instead of reading the file.
func (in *incident) enlargeCut() {
	var cut map[string]int64
	require.NoError(in.t, json.Unmarshal([]byte(in.term.read("cut.json")), &cut))

	for n := range 3000 {
		cut["an-application-with-a-long-name-store-changelog-"+strconv.Itoa(n)] = 1
	}

	text, err := json.Marshal(cut)
	require.NoError(in.t, err)
	in.term.write("cut.json", string(text))
}
