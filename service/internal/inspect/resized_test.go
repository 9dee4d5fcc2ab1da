package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// assignTo makes a broker assign keys to so many partitions.
func (s *script) assignTo(broker int, count int32) {
	s.stubs[broker].SetCoordinator(func(t kafkawire.KeyType, key string) kafkawire.Coordinator {
		if p := partitions.Of(t, key, count); int(p) < len(s.stubs) {
			return kafkatest.CoordinatorAt(s.stubs[p].Broker())
		}
		return kafkawire.Coordinator{ErrorCode: kafkawire.ErrCoordinatorNotAvailable}
	})
}

func (s *script) refuseLookups(code kafkawire.ErrorCode) {
	for _, stub := range s.stubs {
		stub.On(kafkawire.APIKeyFindCoordinator, kafkatest.Fail(code))
	}
}

func TestResized(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*script, *Topic)
		changed bool
		notSeen Cause
	}{
		"nothing has changed":          {change: func(*script, *Topic) {}},
		"one broker has not restarted": {change: func(s *script, _ *Topic) { s.assignTo(2, 2) }, changed: true},
		"the topic was made too small": {change: func(s *script, _ *Topic) { s.assignTo(0, 6) }, changed: true},
		"another broker is frozen":     {change: func(s *script, _ *Topic) { s.assignTo(2, 2); s.stubs[0].Pause() }, changed: true},
		"a leader has moved":           {change: func(_ *script, old *Topic) { old.Partitions[0].Leader = 2 }},
		"the brokers are starting":     {change: func(s *script, _ *Topic) { s.refuseLookups(kafkawire.ErrCoordinatorNotAvailable) }},
		"an ACL denies the keys": {
			change: func(s *script, _ *Topic) { s.refuseLookups(kafkawire.ErrGroupAuthorizationFailed) }, notSeen: missing(ACL{"DESCRIBE", "GROUP", "*"}),
		},
		"no broker responds": {
			change: func(s *script, _ *Topic) { s.everywhere(kafkawire.APIKeyFindCoordinator, nil) }, notSeen: Cause{Text: lateText, Failed: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				s := newScript(t)
				i, view := s.view(t)
				s.lead(t, i)
				c.change(s, &view.Topics[0])
				want := []Resize{{Topic: &view.Topics[0], Changed: c.changed, NotSeen: c.notSeen}}
				require.Equal(t, want, i.resizes(t.Context(), view, lookUp), "a lookup would create the missing topic")
				if c.notSeen.MissingACL != (ACL{}) {
					require.Equal(t, [][]string{{"coordsvc-probe-0"}}, s.stubs[0].Lookups(), "Kafka logs each denied key")
				}
			})
		})
	}
}
