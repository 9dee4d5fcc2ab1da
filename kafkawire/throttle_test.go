package kafkawire

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// In old API versions the broker delays a throttled response itself, and in newer ones the client must wait (KIP-219).
// Throttle must return zero unless the client has to wait. franz-go's kmsg package is the reference for which
// versions make the client wait.
func TestClientSideThrottlingAppliesToTheSameAPIVersionsAsInFranzGo(t *testing.T) {
	eachVersion(t, func(t *testing.T, m message, v Version) {
		if !m.response {
			return
		}
		ours := m.new().(Response)
		field := reflect.ValueOf(ours).Elem().FieldByName("ThrottleMillis")
		if !field.IsValid() {
			require.Zero(t, Throttle(ours, v))
			return
		}
		field.SetInt(7)
		want := int32(0)
		theirs := kmsg.ResponseForKey(int16(m.key))
		theirs.SetVersion(int16(v))
		if _, clientWaits := theirs.(kmsg.ThrottleResponse).Throttle(); clientWaits {
			want = 7
		}
		require.Equal(t, want, Throttle(ours, v))
	})
}
