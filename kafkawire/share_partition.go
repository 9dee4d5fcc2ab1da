package kafkawire

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// ErrSharePartitionKey means that a key of type SHARE does not have the form
// groupId:topicId:partition.
var ErrSharePartitionKey = errors.New("not a share partition")

// A SharePartition is the combination of a share group and one partition of a topic. A key of type SHARE names such a
// combination. The key has the form groupId:topicId:partition, with the topic id in Kafka's UUID format: 22 characters of
// URL-safe base64 without padding.
// Source: KIP-932; FindCoordinatorRequest.json.
type SharePartition struct {
	GroupID   string
	TopicID   [16]byte
	Partition int32
}

// topicIDLength is how many characters a topic id takes as text.
const topicIDLength = 22

// ParseSharePartition parses a key of type SHARE. It splits at the last two colons, because the group id may contain
// colons too. Brokers without the fix for KAFKA-20183 reject such a group id with INVALID_REQUEST.
func ParseSharePartition(key string) (SharePartition, error) {
	rest, partition, ok := strings.CutLast(key, ":")
	if !ok {
		return SharePartition{}, badSharePartition(key, "has no colon")
	}
	group, topic, ok := strings.CutLast(rest, ":")
	if !ok {
		return SharePartition{}, badSharePartition(key, "has one colon")
	}
	if strings.TrimSpace(group) == "" {
		return SharePartition{}, badSharePartition(key, "has a blank group id")
	}
	topicID, ok := parseTopicID(topic)
	if !ok {
		return SharePartition{}, badSharePartition(key, fmt.Sprintf("has a topic id %q that is not %d characters of URL-safe base64 (the id, not the name: kafka-topics.sh --describe shows both)", shorten(topic), topicIDLength))
	}
	n, err := strconv.ParseUint(partition, 10, 31)
	if err != nil {
		return SharePartition{}, badSharePartition(key, fmt.Sprintf("has a partition %q that is not a number from 0 to 2147483647", shorten(partition)))
	}
	return SharePartition{GroupID: group, TopicID: topicID, Partition: int32(n)}, nil
}

// String returns the share partition as a key of type SHARE.
func (p SharePartition) String() string {
	return p.GroupID + ":" + base64.RawURLEncoding.EncodeToString(p.TopicID[:]) + ":" + strconv.Itoa(int(p.Partition))
}

func parseTopicID(s string) (id [16]byte, ok bool) {
	if len(s) != topicIDLength {
		return id, false
	}
	// The base64 decoder skips line breaks, so also check that it produced all 16 bytes.
	n, err := base64.RawURLEncoding.Decode(id[:], []byte(s))
	return id, err == nil && n == len(id)
}

func badSharePartition(key, why string) error {
	return fmt.Errorf("key %q %s: %w, which is groupId:topicId:partition", shorten(key), why, ErrSharePartitionKey)
}

// shorten truncates s for an error message, because a key can have up to 32,767 bytes.
func shorten(s string) string {
	const most = 100
	if len(s) <= most {
		return s
	}
	return s[:most] + "..."
}
