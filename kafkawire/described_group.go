package kafkawire

import (
	"cmp"
	"strings"
)

// A DescribedGroup is one group in a [DescribeGroupsResponse], [ConsumerGroupDescribeResponse],
// [ShareGroupDescribeResponse] or [StreamsGroupDescribeResponse].
type DescribedGroup struct {
	// ErrorCode is GROUP_ID_NOT_FOUND if the group does not exist or has another type.
	// DescribeGroups below v6 returns NONE and the state "Dead" instead.
	ErrorCode ErrorCode
	ID        string
	State     string // such as "Stable"
	// ProtocolType is as in [ListedGroup]. Only DescribeGroups has it.
	ProtocolType string
	Members      []GroupMember
	// Assignment is nil if the group has no members. For a classic group, it is also nil unless the members
	// are consumers and the group is stable.
	Assignment *GroupAssignment
}

// A GroupMember is one member of a [DescribedGroup].
type GroupMember struct {
	MemberID string
	// InstanceID is the group.instance.id of a static member, or "". ShareGroupDescribe
	// lacks it, and so does DescribeGroups below v4.
	InstanceID string
	ClientID   string
	ClientHost string // such as "/10.0.0.7"
}

// The smallest sizes in any of the four responses, in bytes: those of DescribeGroups v5.
const (
	minDescribedGroup = 2 + 1 + 1 + 1 + 1 + 1 + 4 + 1
	minGroupMember    = 1 + 1 + 1 + 1 + 1 + 1 + 1
)

// describedGroups has the fields of each of the four responses.
type describedGroups struct {
	ThrottleMillis int32
	Groups         []DescribedGroup
}

// A groupsCodec encodes and decodes one of the four responses.
type groupsCodec struct {
	key           APIKey
	message       string
	throttleSince Version // the first version with ThrottleTimeMs
	group         layout
}

func (c *groupsCodec) check(groups []DescribedGroup, v Version) error {
	check := checker{message: c.message, version: v}
	check.spoken(c.key)
	for i := range groups {
		g := &groups[i]
		check.string("GroupId", g.ID)
		check.string("GroupState", g.State)
		check.string("ProtocolType", g.ProtocolType)
		if a := g.Assignment; a != nil {
			check.strings("SubscribedTopicNames", a.names())
			check.string("SubscribedTopicRegex", a.Pattern)
		}
		for _, m := range g.Members {
			check.string("MemberId", m.MemberID)
			check.string("InstanceId", m.InstanceID)
			check.string("ClientId", m.ClientID)
			check.string("ClientHost", m.ClientHost)
		}
	}
	return check.err
}

func (c *groupsCodec) encode(dst []byte, m describedGroups, v Version) ([]byte, error) {
	if err := c.check(m.Groups, v); err != nil {
		return dst, err
	}
	w := writeBody(dst, c.key, v)
	if v >= c.throttleSince {
		w.int32(m.ThrottleMillis)
	}
	w.array(len(m.Groups))
	for i := range m.Groups {
		m.Groups[i].encode(&w, c.group, v)
	}
	w.tags()
	return w.dst, nil
}

func (g *DescribedGroup) encode(w *writer, l layout, v Version) {
	a := cmp.Or(g.Assignment, &GroupAssignment{})
	for i := range l {
		switch f := &l[i]; {
		case v < f.since:
		case f.kind == sumAssignmentEpoch:
			w.int32(a.Epoch)
		case f.kind == sumTopology:
			a.writeTopology(w, v)
		case f.kind == keepErrorCode:
			w.int16(int16(g.ErrorCode))
		case f.kind == keepID:
			w.string(g.ID)
		case f.kind == keepState:
			w.string(g.State)
		case f.kind == keepProtocolType:
			w.string(g.ProtocolType)
		case f.kind == keepMembers:
			w.array(len(g.Members))
			for j := range g.Members {
				g.encodeMember(w, j, f.of, v)
			}
		default:
			w.empty(f, v)
		}
	}
	w.tags()
}

func (g *DescribedGroup) encodeMember(w *writer, n int, l layout, v Version) {
	m := &g.Members[n]
	for i := range l {
		switch f := &l[i]; {
		case v < f.since:
		case f.kind == keepMemberID:
			w.string(m.MemberID)
		case f.kind == keepInstanceID:
			w.stringOrNull(m.InstanceID)
		case f.kind == keepClientID:
			w.string(m.ClientID)
		case f.kind == keepClientHost:
			w.string(m.ClientHost)
		case f.kind >= sumMemberEpoch:
			g.Assignment.writeField(w, f.kind, n, v)
		default:
			w.empty(f, v)
		}
	}
	w.tags()
}

func (c *groupsCodec) decode(m *describedGroups, src []byte, v Version) error {
	r := groupsReader{reader: reader{src: src, message: c.message, version: v}}
	r.body(c.key)
	var d describedGroups
	if v >= c.throttleSince {
		d.ThrottleMillis = r.int32("ThrottleTimeMs")
	}
	if n := r.array("Groups", minDescribedGroup); n > 0 {
		d.Groups = make([]DescribedGroup, n)
	}
	r.enter("Groups")
	for i := range d.Groups {
		r.at(i)
		d.Groups[i].decode(&r, c.group)
	}
	r.leave()
	r.tags()
	return decoded(m, d, r.end())
}

// A groupsReader copies only the strings that it keeps. One copy of the whole message
// would include the members' metadata and assignments, which can be large.
type groupsReader struct {
	reader
	kept    strings.Builder
	members blocks[GroupMember]
	sum     summer
}

func (r *groupsReader) keep(f *field) string {
	b := r.view(f.name, r.stringLength(f.name), f.kind == keepInstanceID)
	start := r.kept.Len()
	r.kept.Grow(len(b)) // doubles the buffer if it is full
	r.kept.Write(b)
	return r.kept.String()[start:]
}

func (g *DescribedGroup) decode(r *groupsReader, l layout) {
	for i := range l {
		switch f := &l[i]; {
		case r.version < f.since:
		case f.kind == keepErrorCode:
			g.ErrorCode = ErrorCode(r.int16(f.name))
		case f.kind == keepID:
			g.ID = r.keep(f)
		case f.kind == keepState:
			g.State = r.keep(f)
		case f.kind == keepProtocolType:
			g.ProtocolType = r.keep(f)
			r.sum.unreadable = g.ProtocolType != "consumer"
		case f.kind == sumAssignmentEpoch:
			r.sum.Epoch = r.int32(f.name)
		case f.kind == sumTopology:
			r.sum.readTopology(&r.reader)
		case f.kind == keepMembers:
			g.Members = r.members.array(&r.reader, f.name, minGroupMember)
			r.sum.Members = make([]MemberAssignment, len(g.Members))
			r.enter(f.name)
			for j := range g.Members {
				r.at(j)
				g.Members[j].decode(r, f.of, &r.sum.Members[j])
			}
			r.leave()
		default:
			r.skip(f)
		}
	}
	r.tags()
	g.Assignment = r.sum.finish()
}

func (m *GroupMember) decode(r *groupsReader, l layout, sum *MemberAssignment) {
	for i := range l {
		switch f := &l[i]; {
		case r.version < f.since:
		case f.kind == keepMemberID:
			m.MemberID = r.keep(f)
		case f.kind == keepInstanceID:
			m.InstanceID = r.keep(f)
		case f.kind == keepClientID:
			m.ClientID = r.keep(f)
		case f.kind == keepClientHost:
			m.ClientHost = r.keep(f)
		case f.kind >= sumMemberEpoch:
			r.sum.readField(&r.reader, f, sum)
		default:
			r.skip(f)
		}
	}
	r.tags()
}
