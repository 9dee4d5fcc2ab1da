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
		body, err := want.Encode(nil, 6)
		require.NoError(t, err)

		for name, decode := range map[string]func(*FindCoordinatorResponse) error{
			"DecodeFor":     func(m *FindCoordinatorResponse) error { return m.DecodeFor(body, 6, len(keys)) },
			"DecodeSharing": func(m *FindCoordinatorResponse) error { return m.DecodeSharing(body, 6, keys, nil) },
		} {
			var got FindCoordinatorResponse
			err := decode(&got)
			if refused {
				require.ErrorIs(t, err, ErrInvalidLength, "%s, %d rows", name, rows)
				require.ErrorContains(t, err, "Coordinators at byte 4", name)
				require.Zero(t, got)
				continue
			}
			require.NoError(t, err, "%s, %d rows", name, rows)
			require.Equal(t, want, got)
		}

		require.NoError(t, new(FindCoordinatorResponse).Decode(body, 6), "Decode has no limit")
	}
}

// Before v4, a FindCoordinator response doesn't contain the key, so DecodeSharing fills it in from the request's keys.
func TestDecoderFillsInTheRequestedKeyInOldFindCoordinatorResponses(t *testing.T) {
	row := Coordinator{NodeID: 1, Host: "b1", Port: 9092}
	for v := range FirstBatched {
		body, err := (&FindCoordinatorResponse{Coordinators: []Coordinator{row}}).Encode(nil, v)
		require.NoError(t, err)
		var got FindCoordinatorResponse
		require.NoError(t, got.DecodeSharing(body, v, []string{"a"}, new(Hosts)))
		require.Equal(t, []Coordinator{{Key: "a", NodeID: 1, Host: "b1", Port: 9092}}, got.Coordinators)
		require.NoError(t, got.DecodeSharing(body, v, nil, nil))
		require.Equal(t, []Coordinator{row}, got.Coordinators)
	}
}
