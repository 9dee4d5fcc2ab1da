package service

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// Limits of the pages of ListKeys.
const (
	defaultPageSize = 1_000
	maxPageSize     = 10_000
)

// ListKeys implements the RPC of that name.
func (s *CoordinatorService) ListKeys(ctx context.Context, req *coordsvcv1.ListKeysRequest) (*coordsvcv1.ListKeysResponse, error) {
	var bad violations
	keyType, ok := bad.checkKeyType(req.GetKeyType())
	if ok && !inspect.Listable(keyType) {
		bad.add("key_type", fmt.Sprintf("is %s, which Kafka cannot list; want GROUP or TRANSACTION", keyType))
	}
	bad.checkTimeout(req.GetTimeout())
	if size := req.GetPageSize(); size < 0 || size > maxPageSize {
		bad.add("page_size", fmt.Sprintf("is %d; want 1 to %d, or 0 for %d", size, maxPageSize, defaultPageSize))
	}
	after, err := parsePageToken(req)
	if err != nil {
		bad.add("page_token", err.Error())
	}
	if err := bad.status(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout(ctx, req.GetTimeout()))
	defer cancel()
	keys, gaps, err := s.inspector.ListKeys(ctx, keyType, req.GetNodeIds(), req.GetPartitions())
	var wrongBrokers *inspect.WrongBrokersError
	var wrongPartition *inspect.WrongPartitionError
	switch {
	case errors.As(err, &wrongBrokers):
		bad.add("node_ids", wrongBrokers.Problem)
		return nil, bad.status()
	case errors.As(err, &wrongPartition):
		bad.add("partitions", wrongPartition.Problem)
		return nil, bad.status()
	case errors.Is(err, inspect.ErrNoTopic):
		return nil, errorStatus(failure(ReasonTopicMissing, ""),
			fmt.Sprintf("%s does not exist yet, so the cluster has no %s; Kafka creates it when a client uses the first one", internalTopic(keyType), inspect.Plural(keyType)), nil)
	case err != nil:
		return nil, inspectionFailure(err)
	}
	page, last := pageOf(keys, after, int(cmp.Or(req.GetPageSize(), defaultPageSize)))
	resp := &coordsvcv1.ListKeysResponse{TotalSize: uint32(len(keys))}
	resp.Gaps, resp.NotSeen = s.adviser().gapsToProto(gaps)
	if last != nil {
		resp.NextPageToken = pageToken(req, *last)
	}
	for _, key := range page {
		resp.Keys = append(resp.Keys, &coordsvcv1.CoordinatedKey{Key: key.ID, NodeId: key.Node, Partition: key.Partition, State: key.State, Type: key.Type})
	}
	return resp, nil
}

// WithoutLinger returns a context for calls that a person waits for. Other calls that list or count
// keys first wait 50 ms, so that they can share their requests to Kafka.
func WithoutLinger(ctx context.Context) context.Context { return inspect.WithoutLinger(ctx) }

// A position orders keys for paging. It is a hash, so that a page token does not reveal the
// name of a key that the policy hides from the caller.
type position uint64

func positionOf(key string) position {
	sum := sha256.Sum256([]byte(key))
	return position(binary.BigEndian.Uint64(sum[:]))
}

// pageOf returns the first size keys behind a position, sorted by name, and the position of
// the last one if more keys follow. A nil position is the start.
func pageOf(keys []inspect.PlacedKey, after *position, size int) (page []inspect.PlacedKey, last *position) {
	type placed struct {
		at  position
		key inspect.PlacedKey
	}
	var rest []placed
	for _, key := range keys {
		if at := positionOf(key.ID); after == nil || at > *after {
			rest = append(rest, placed{at, key})
		}
	}
	slices.SortFunc(rest, func(a, b placed) int { return cmp.Compare(a.at, b.at) })
	if len(rest) > size {
		rest = rest[:size]
		last = &rest[size-1].at
	}
	for _, r := range rest {
		page = append(page, r.key)
	}
	slices.SortFunc(page, func(a, b inspect.PlacedKey) int { return cmp.Compare(a.ID, b.ID) })
	return page, last
}

const positionLength = 8

// selection identifies the fields of a request that must be the same on every page.
func selection(req *coordsvcv1.ListKeysRequest) []byte {
	text := fmt.Sprint(max(req.GetKeyType(), coordsvcv1.KeyType_GROUP), req.GetNodeIds(), req.GetPartitions(), req.GetCluster())
	sum := sha256.Sum256([]byte(text))
	return sum[:4]
}

func pageToken(req *coordsvcv1.ListKeysRequest, last position) string {
	return base64.RawURLEncoding.EncodeToString(append(binary.BigEndian.AppendUint64(nil, uint64(last)), selection(req)...))
}

// parsePageToken returns the position at which the page begins, or nil for the first page.
func parsePageToken(req *coordsvcv1.ListKeysRequest) (*position, error) {
	text := req.GetPageToken()
	if text == "" {
		return nil, nil
	}
	token, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(token) != positionLength+len(selection(req)) {
		return nil, fmt.Errorf("is %s, which is not a next_page_token of this service; leave it out to start again", quoteKey(text))
	}
	if !bytes.Equal(token[positionLength:], selection(req)) {
		return nil, fmt.Errorf("%s belongs to a request with another cluster, key_type, node_ids or partitions; repeat that request, or leave page_token out to start again", quoteKey(text))
	}
	at := position(binary.BigEndian.Uint64(token))
	return &at, nil
}
