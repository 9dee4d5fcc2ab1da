package test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// Suppose that broker 3 is lost, and broker 2 is unreachable during a long garbage collection. The operator assumes that
// both are gone, and lists only broker 1 in hosts.txt. But the repair in docs/repairs.md needs broker 2's leader epochs
// too. So the shell function check_hosts must fail.
func TestRepairScriptRejectsAnIncompleteListOfBrokers(t *testing.T) {
	t.Parallel()
	inZshAnd(t, "sh", checkHostsRejectsAnIncompleteList)
}

func checkHostsRejectsAnIncompleteList(t *testing.T, sh string) {
	requirePrograms(t, "jq")
	brokers := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{})
	brokers[1].Down()
	brokers[2].Down()

	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ssh"), []byte("#!/bin/sh\n"), 0o700))
	path := dir + ":" + filepath.Dir(program) + ":" + os.Getenv("PATH")

	checkHosts := func(hosts string) (string, error) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "hosts.txt"), []byte(hosts), 0o600))

		cmd := shellCommand(t.Context(), sh, "-c", blockWith(t, repairsPage, "check_hosts()")+"check_hosts")
		cmd.Dir = dir
		cmd.Env = []string{"PATH=" + path, "BROKER=" + brokers[0].Addr(), "LOST=3"}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}

	out, err := checkHosts("kafka-1.example\n")
	require.Error(t, err, out)
	require.Contains(t, out, "a host for each broker that is not lost: [1,2]")

	out, err = checkHosts("kafka-1.example\nkafka-2.example\n")
	require.NoError(t, err, out)
}
