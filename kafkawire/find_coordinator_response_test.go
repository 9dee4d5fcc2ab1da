package kafkawire

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// A hostile broker may return far more coordinators than the request had keys. The limit is two per key, plus one.
func TestResponseWithFarMoreCoordinatorsThanKeysIsRejected(t *testing.T) {
	keys := []string{"a", "b", "c"}
	row := Coordinator{Key: "a", NodeID: 1, Host: "b1", Port: 9092}
	for rows, refused := range map[int]bool{0: false, 3: false, 7: false, 8: true, 1000: true} {
		want := FindCoordinatorResponse{}
		if rows > 0 {
			want.Coordinators = slices.Repeat([]Coordinator{row}, rows)
		}
		body, err := EncodeResponse(nil, &want, 6)
		require.NoError(t, err)

		var got FindCoordinatorResponse
		err = got.DecodeFor(body, 6, len(keys))
		if refused {
			require.ErrorIs(t, err, ErrInvalidLength, "%d rows", rows)
			require.ErrorContains(t, err, "Coordinators at byte 4")
			require.Zero(t, got)
		} else {
			require.NoError(t, err, "%d rows", rows)
			require.Equal(t, want, got)
		}

		require.NoError(t, new(FindCoordinatorResponse).Decode(body, 6), "Decode has no limit")
	}
}
