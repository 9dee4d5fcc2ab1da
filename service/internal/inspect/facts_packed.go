package inspect

import (
	"iter"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A packedTopic is a compact, immutable copy of a [kafkawire.MetadataTopic]. It keeps only the fields that package verdict
// needs, and takes less than half of the memory.
type packedTopic struct {
	name string
	// data starts with one fixed-size header per partition. The headers are followed by each partition's lists of
	// replicas, in-sync replicas and offline replicas.
	data []int32
}

// These constants are the positions of the fields in a partition's header. A partition has three lists: its replicas, its
// in-sync replicas and its offline replicas. For each list, the header stores the index in packedTopic.data at which the
// list starts. No length is needed, because a list ends where the next list starts.
const (
	packedIndex = iota
	packedLeader
	packedErrorCode
	packedReplicasStart
	packedISRStart
	packedOfflineStart
	packedHeaderSize
)

// pack copies the partitions of a topic into a packedTopic.
func pack(name string, list []kafkawire.MetadataPartition) packedTopic {
	headers := packedHeaderSize * len(list)
	size := headers
	for n := range list {
		size += len(list[n].Replicas) + len(list[n].ISR) + len(list[n].OfflineReplicas)
	}

	data := make([]int32, headers, size)
	add := func(nodes []int32) (start int32) {
		data = append(data, nodes...)
		return int32(len(data) - len(nodes))
	}

	for n := range list {
		p := &list[n]
		header := data[n*packedHeaderSize:]
		header[packedIndex] = p.Partition
		header[packedLeader] = p.Leader
		header[packedErrorCode] = int32(p.ErrorCode)
		header[packedReplicasStart] = add(p.Replicas)
		header[packedISRStart] = add(p.ISR)
		header[packedOfflineStart] = add(p.OfflineReplicas)
	}

	return packedTopic{name, data}
}

// count returns the number of partitions.
func (t *packedTopic) count() int {
	if len(t.data) == 0 {
		return 0
	}

	return int(t.data[packedReplicasStart]) / packedHeaderSize // the first list follows the last header
}

// at returns the partition at a position, without its leader epoch. The caller must not change its slices.
func (t *packedTopic) at(position int) kafkawire.MetadataPartition {
	header := t.data[position*packedHeaderSize:]
	end := int32(len(t.data))
	if position+1 < t.count() {
		end = header[packedHeaderSize+packedReplicasStart]
	}

	return kafkawire.MetadataPartition{
		ErrorCode:       kafkawire.ErrorCode(header[packedErrorCode]),
		Partition:       header[packedIndex],
		Leader:          header[packedLeader],
		Replicas:        t.nodes(header[packedReplicasStart], header[packedISRStart]),
		ISR:             t.nodes(header[packedISRStart], header[packedOfflineStart]),
		OfflineReplicas: t.nodes(header[packedOfflineStart], end),
	}
}

// nodes returns the node ids between two offsets in t.data. Like the Metadata decoder, it returns nil for an empty list.
func (t *packedTopic) nodes(start, end int32) []int32 {
	if start == end {
		return nil
	}

	return t.data[start:end:end]
}

// all iterates over the partitions in their stored order.
func (t *packedTopic) all() iter.Seq[kafkawire.MetadataPartition] {
	return func(yield func(kafkawire.MetadataPartition) bool) {
		for n := range t.count() {
			if !yield(t.at(n)) {
				return
			}
		}
	}
}
