package kafkatest

import (
	"encoding/binary"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// CheckRelease checks that broker 1 supports the API versions that [ReleaseAPIs] lists, and can find a coordinator for
// each key type of its Kafka version. Then it closes the cluster and checks that no processes or files remain. Call
// [Cluster.Warm] first.
func (c *Cluster) CheckRelease(t testing.TB) {
	t.Helper()
	b, r := c.Broker(1), c.oldest
	for _, keyType := range r.keyTypes() {
		got, err := RawFind(b.Addr(), r.findCoordinator(), keyType, WellFormedKeys(keyType, "a", 1)[0])
		require.NoError(t, err)
		coordinator := c.Broker(got.Node)
		require.Equal(t, RawCoordinator{Node: coordinator.ID, Host: "127.0.0.1", Port: int32(coordinator.ports[plaintext])}, got)
	}
	if r.atLeast(0, 10) { // older Kafka versions don't have ApiVersions
		offered := offeredBy(t, b.Addr())
		for key, versions := range r.offers() {
			require.Equal(t, versions, offered[key], "%v", key)
		}
		require.Len(t, r.offers(), len(offered))
	}
	require.NoError(t, c.Close())
	require.Empty(t, processesIn(t, c.Dir()))
	require.NoDirExists(t, c.Dir())
}

// offeredBy asks a broker for its supported API versions. It returns only the APIs that a coordinator lookup needs.
func offeredBy(t testing.TB, addr string) map[kafkawire.APIKey]kafkawire.VersionRange {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	defer conn.Close()
	request := appendRawHeader(nil, 18, 0, 1)
	binary.BigEndian.PutUint32(request, uint32(len(request)-4))
	_, err = conn.Write(request)
	require.NoError(t, err)
	in, err := readRawFrame(conn, 1)
	require.NoError(t, err)
	require.Zero(t, in.int16())
	offered := make(map[kafkawire.APIKey]kafkawire.VersionRange)
	for range in.int32() {
		key, low, high := in.int16(), in.int16(), in.int16()
		if _, ours := offers[kafkawire.APIKey(key)]; ours {
			offered[kafkawire.APIKey(key)] = kafkawire.VersionRange{Min: kafkawire.Version(low), Max: kafkawire.Version(high)}
		}
	}
	require.NoError(t, in.end())
	return offered
}

// processesIn lists the processes whose command line contains dir.
func processesIn(t testing.TB, dir string) []string {
	t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	require.NoError(t, err)
	var found []string
	for _, f := range files {
		line, err := os.ReadFile(f)
		if err == nil && strings.Contains(string(line), dir) {
			found = append(found, f)
		}
	}
	return found
}
