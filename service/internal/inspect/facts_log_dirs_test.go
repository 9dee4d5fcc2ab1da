package inspect

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// storedTopicsNotIn lists the topics that are on a broker's disk but missing from a Metadata snapshot. It caches the list,
// but the list depends on the snapshot. So a call with a newer snapshot must get a fresh list.
func TestSearchForTopicsHiddenByACLsIsRepeatedForNewerMetadata(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newFakeCluster(t)
		dir := kafkawire.LogDir{Topics: []kafkawire.LogDirTopic{{Name: "orders"}, {Name: "salaries"}}}
		s.respondOnAllBrokers(kafkawire.APIKeyDescribeLogDirs, &kafkawire.DescribeLogDirsResponse{Dirs: []kafkawire.LogDir{dir}})
		i := s.inspector(t)

		older := &snapshot{readAt: time.Now().Add(-time.Second), topics: []packedTopic{{name: "orders"}, {name: "salaries"}}}
		newer := &snapshot{readAt: time.Now(), topics: older.topics[:1]}
		beyond := func(known *snapshot) []string {
			names, err := i.storedTopicsNotIn(t.Context(), known, 2)
			require.NoError(t, err)

			return names
		}

		require.Empty(t, beyond(older))
		require.Empty(t, beyond(older))
		require.Equal(t, 1, s.requests(kafkawire.APIKeyDescribeLogDirs), "the calls share the read")

		require.Equal(t, []string{"salaries"}, beyond(newer))
	})
}
