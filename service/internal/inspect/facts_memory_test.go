package inspect

import (
	"context"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A Metadata snapshot counts toward the memory limit only until the API calls that use it have returned. A Kafka request
// that several calls share can outlive those calls. If the request kept the snapshot alive, that memory would escape the
// limit. So the snapshot must be garbage-collected even while the request is still pending.
func TestPendingRequestDoesNotKeepOldMetadataInMemory(t *testing.T) {
	for key, read := range map[kafkawire.APIKey]func(context.Context, *Inspector, *snapshot) error{
		kafkawire.APIKeyDescribeLogDirs: func(ctx context.Context, i *Inspector, s *snapshot) error {
			_, err := i.storedTopicsNotIn(ctx, s, 1)
			return err
		},
		kafkawire.APIKeyMetadata: func(ctx context.Context, i *Inspector, s *snapshot) error {
			_, err := i.isrChanges(ctx, &Facts{snapshot: s, UserTopics: []UserTopic{{Name: "orders"}}}, []int32{1})
			return err
		},
	} {
		t.Run(key.String(), func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				s := newFakeCluster(t)
				dir := kafkawire.LogDir{Topics: []kafkawire.LogDirTopic{{Name: "orders"}}}
				dirs := &kafkawire.DescribeLogDirsResponse{Dirs: []kafkawire.LogDir{dir}}
				s.respondOnAllBrokers(kafkawire.APIKeyDescribeLogDirs, dirs)
				i, _ := s.view(t)

				known, err := i.snapshot(t.Context(), []int32{1}, time.Now())
				require.NoError(t, err)
				topics := weak.Make(&known.topics[0])

				gate := kafkatest.NewGate()
				defer gate.Open() // the response then arrives after the snapshot is gone, and must still be decoded
				s.stubs[0].On(kafkawire.APIKeyMetadata, gate.Hold(s.handleMetadata))
				s.stubs[0].On(kafkawire.APIKeyDescribeLogDirs, gate.Hold(func(r *kafkatest.Request) { r.Reply(dirs) }))

				ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second) // by then, the Inspector no longer caches the snapshot
				defer cancel()
				require.ErrorIs(t, read(ctx, i, known), context.DeadlineExceeded)

				runtime.GC()
				require.Nil(t, topics.Value())
			})
		})
	}
}
