package service

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// Every key that exists the whole time is in exactly one page, whatever else comes and goes.
func TestPagesHaveEveryKeyOnce(t *testing.T) {
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(1, seed))
		var stable []inspect.PlacedKey
		for i := range rng.IntN(300) {
			stable = append(stable, inspect.PlacedKey{Key: inspect.Key{ID: fmt.Sprintf("stable-%d", i)}})
		}
		size := 1 + rng.IntN(100)
		seen := map[string]int{}
		var after *position
		for {
			now := slices.Clone(stable)
			for range rng.IntN(20) {
				now = append(now, inspect.PlacedKey{Key: inspect.Key{ID: fmt.Sprintf("other-%d", rng.IntN(1000))}})
			}
			page, last := pageOf(now, after, size)
			require.LessOrEqual(t, len(page), size)
			for _, key := range page {
				seen[key.ID]++
			}
			if last == nil {
				break
			}
			after = last
		}
		for _, key := range stable {
			require.Equal(t, 1, seen[key.ID], "seed %d, %s", seed, key.ID)
		}
	}
}

func TestPageTokens(t *testing.T) {
	first := &coordsvcv1.ListKeysRequest{NodeIds: []int32{2}}
	token := pageToken(first, 42)
	at, err := parsePageToken(&coordsvcv1.ListKeysRequest{KeyType: coordsvcv1.KeyType_GROUP, NodeIds: []int32{2}, PageToken: token, PageSize: 7})
	require.NoError(t, err)
	require.Equal(t, position(42), *at)
	for _, wrong := range []*coordsvcv1.ListKeysRequest{
		{NodeIds: []int32{3}, PageToken: token},
		{NodeIds: []int32{2}, PageToken: "orders"},
		{NodeIds: []int32{2}, PageToken: token[1:]},
		{NodeIds: []int32{2}, PageToken: token + "="},
	} {
		_, err := parsePageToken(wrong)
		require.ErrorContains(t, err, wrong.GetPageToken())
		require.ErrorContains(t, err, "leave")
	}
}

func TestListKeysRefusesBadInput(t *testing.T) {
	s, _ := serviceOver(t, kafkawire.MetadataTopic{Name: "__consumer_offsets", Partitions: []kafkawire.MetadataPartition{{Leader: 1}}})
	for field, req := range map[string]*coordsvcv1.ListKeysRequest{
		"key_type":   {KeyType: coordsvcv1.KeyType_SHARE},
		"page_size":  {PageSize: 10_001},
		"page_token": {PageToken: "x"},
		"node_ids":   {NodeIds: []int32{1, 9}},
		"partitions": {Partitions: []int32{1}},
	} {
		_, err := s.ListKeys(t.Context(), req)
		require.Equal(t, codes.InvalidArgument, status.Code(err), "%s: %v", field, err)
		require.ErrorContains(t, err, field)
	}
	_, err := s.ListKeys(t.Context(), &coordsvcv1.ListKeysRequest{KeyType: coordsvcv1.KeyType_TRANSACTION})
	require.Equal(t, codes.NotFound, status.Code(err), "no transactional id was ever used")
	require.ErrorContains(t, err, "__transaction_state does not exist yet, so the cluster has no transactional ids")
}
