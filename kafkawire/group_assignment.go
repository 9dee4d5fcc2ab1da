package kafkawire

import (
	"math"
	"slices"
)

// A GroupAssignment sums up what the members of a [DescribedGroup] subscribe to, and what they have got. The lists
// themselves grow with members times topics, so a decoder does not keep them. An encoder makes up lists with these sums.
type GroupAssignment struct {
	// Epoch is the epoch of the target assignment. A classic group has none.
	Epoch int32
	// Members has one element for each member of the group, in the same order.
	Members []MemberAssignment
	// Topics has up to 100 topics that members subscribe to or have partitions of. For a streams group, it has the
	// source topics. MoreTopics reports that there are others.
	Topics     []GroupTopic
	MoreTopics bool
	// Pattern is the first regular expression that a member subscribes to. Only ConsumerGroupDescribe has it.
	Pattern string
}

// A MemberAssignment counts the partitions of a member. In a streams group, it counts the active tasks.
type MemberAssignment struct {
	// Epoch is [EpochLeft], or the epoch of the last assignment that the member has accepted.
	Epoch int32
	// Partitions lacks, in some releases, those that the coordinator has told the member to give up.
	Partitions int32
	// Target is what the member has after the rebalance. Classic groups and share groups have no target.
	Target int32
}

// EpochLeft is the epoch of a static member that has left its group, and may return.
const EpochLeft = -2

// A GroupTopic is a topic of a [GroupAssignment].
type GroupTopic struct {
	Name string
	// Partitions is one more than the highest partition that a member has or will get. It is 0 in a streams group.
	Partitions int32
}

const maxGroupTopics = 100

// A summer builds the GroupAssignment of one group after the other.
type summer struct {
	GroupAssignment

	unreadable bool           // a member of a classic group lacks a valid subscription or assignment
	positions  map[string]int // in Topics
}

// topic adds a topic if it is new. It returns nil if the list is full.
func (s *summer) topic(name []byte) *GroupTopic {
	if n, known := s.positions[string(name)]; known {
		return &s.Topics[n]
	}
	if len(s.Topics) == maxGroupTopics {
		s.MoreTopics = true
		return nil
	}
	if s.positions == nil {
		s.positions = map[string]int{}
	}
	topic := GroupTopic{Name: string(name)}
	s.positions[topic.Name] = len(s.Topics)
	s.Topics = append(s.Topics, topic)
	return &s.Topics[len(s.Topics)-1]
}

// finish returns nil if the response does not show the assignment.
func (s *summer) finish() *GroupAssignment {
	var result *GroupAssignment
	if len(s.Members) > 0 && !s.unreadable {
		result = new(s.GroupAssignment)
	}
	clear(s.positions)
	*s = summer{positions: s.positions}
	return result
}

// readField reads a field of a member.
func (s *summer) readField(r *reader, f *field, m *MemberAssignment) {
	switch f.kind {
	case sumMemberEpoch:
		m.Epoch = r.int32(f.name)
	case sumTopics:
		s.readTopics(r, f.name)
	case sumPattern:
		if pattern := r.view(f.name, r.stringLength(f.name), true); s.Pattern == "" {
			s.Pattern = string(pattern)
		}
	case sumAssignment:
		m.Partitions = s.readAssignment(r)
	case sumTarget:
		m.Target = s.readAssignment(r)
	case sumTasks:
		m.Partitions = readTasks(r)
	case sumTargetTasks:
		m.Target = readTasks(r)
	case sumClassicSubscription:
		s.readClassicSubscription(r.view(f.name, r.bytesLength(f.name), false))
	case sumClassicAssignment:
		m.Partitions = s.readClassicAssignment(r.view(f.name, r.bytesLength(f.name), false))
	default: // not a sum of a member
	}
}

// readTopics reads an array of names.
func (s *summer) readTopics(r *reader, field string) {
	for range r.array(field, r.minString()) {
		s.topic(r.view(field, r.stringLength(field), false))
	}
}

// readPartitions reads an array of topics with their partitions, and returns the number of partitions.
func (s *summer) readPartitions(r *reader, withIDs bool) (count int32) {
	for range r.array("TopicPartitions", 1+1+1) {
		if withIDs {
			r.uuid("TopicId")
		}
		topic := s.topic(r.view("TopicName", r.stringLength("TopicName"), false))
		for range r.array("Partitions", 4) {
			count++
			if p := r.int32("Partitions"); topic != nil {
				topic.Partitions = max(topic.Partitions, min(p, math.MaxInt32-1)+1)
			}
		}
		r.tags()
	}
	return count
}

// readAssignment reads the struct Assignment of a consumer group or a share group.
func (s *summer) readAssignment(r *reader) int32 {
	count := s.readPartitions(r, true)
	r.tags()
	return count
}

// readClassicSubscription reads the start of a ConsumerProtocolSubscription, which is the same in all its versions.
// A client has written it, so an error does not spoil the response.
func (s *summer) readClassicSubscription(src []byte) {
	if s.unreadable || len(src) == 0 {
		s.unreadable = true
		return
	}
	r := reader{src: src}
	r.int16("Version")
	s.readTopics(&r, "Topics")
	s.unreadable = r.err != nil
}

// readClassicAssignment is readClassicSubscription for a ConsumerProtocolAssignment. It is empty if the leader of the
// group has left the member out.
func (s *summer) readClassicAssignment(src []byte) int32 {
	if s.unreadable || len(src) == 0 {
		return 0
	}
	r := reader{src: src}
	r.int16("Version")
	count := s.readPartitions(&r, false)
	s.unreadable = r.err != nil
	return count
}

// readTopology reads the source topics of a streams group.
func (s *summer) readTopology(r *reader) {
	if r.int8("Topology") < 0 {
		return
	}
	r.int32("Epoch")
	for range r.nullableArray("Subtopologies", 1) {
		r.view("SubtopologyId", r.stringLength("SubtopologyId"), false)
		s.readTopics(r, "SourceTopics")
		r.skipStructs(streamsAfterSources, 1)
	}
	r.tags()
}

// readTasks reads the struct Assignment of a streams group, and returns the number of active tasks.
func readTasks(r *reader) (count int32) {
	for range r.array("ActiveTasks", 1+1+1) {
		r.view("SubtopologyId", r.stringLength("SubtopologyId"), false)
		n := r.array("Partitions", 4)
		r.view("Partitions", 4*n, false)
		r.tags()
		count += int32(n)
	}
	r.skipStructs(streamsAfterActiveTasks, 1)
	return count
}

func (a *GroupAssignment) names() []string {
	names := make([]string, len(a.Topics))
	for i, topic := range a.Topics {
		names[i] = topic.Name
	}
	return names
}

// writeField writes a field of member n. It is empty if a is nil or lacks the member.
func (a *GroupAssignment) writeField(w *writer, kind fieldKind, n int, v Version) {
	var m MemberAssignment
	known := a != nil && n < len(a.Members)
	if known {
		m = a.Members[n]
	} else {
		a = &GroupAssignment{}
	}
	count := m.Partitions
	if kind == sumTarget || kind == sumTargetTasks {
		count = m.Target
	}
	switch {
	case kind == sumMemberEpoch:
		w.int32(m.Epoch)
	case kind == sumTopics:
		w.strings(a.names())
	case kind == sumPattern:
		w.stringOrNull(a.Pattern)
	case kind == sumAssignment, kind == sumTarget:
		a.writePartitions(w, count, true)
		w.tags()
	case kind == sumTasks, kind == sumTargetTasks:
		a.writePartitions(w, count, false)
		w.emptyStruct(streamsAfterActiveTasks, v)
	case !known:
		w.bytes(nil)
	case kind == sumClassicSubscription:
		w.bytes(a.classicSubscription())
	default:
		w.bytes(a.classicAssignment(count))
	}
}

// writePartitions writes the first count partitions of the first topic.
func (a *GroupAssignment) writePartitions(w *writer, count int32, withIDs bool) {
	if count <= 0 {
		w.array(0)
		return
	}
	w.array(1)
	if withIDs {
		w.uuid([16]byte{})
	}
	w.string(slices.Concat(a.names(), []string{""})[0])
	w.array(int(count))
	for p := range count {
		w.int32(p)
	}
	w.tags()
}

func (a *GroupAssignment) classicSubscription() []byte {
	var w writer
	w.int16(0)
	w.strings(a.names())
	w.nullArray() // UserData
	return w.dst
}

func (a *GroupAssignment) classicAssignment(count int32) []byte {
	var w writer
	w.int16(0)
	a.writePartitions(&w, count, false)
	w.nullArray() // UserData
	return w.dst
}

func (a *GroupAssignment) writeTopology(w *writer, v Version) {
	if len(a.Topics) == 0 {
		w.int8(null)
		return
	}
	w.int8(1)
	w.int32(0)
	w.array(1)
	w.string("0")
	w.strings(a.names())
	w.emptyStruct(streamsAfterSources, v)
	w.tags()
}
