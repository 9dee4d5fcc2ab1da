package inspect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A Member is a member of a group. Member in the API describes its fields.
type Member struct {
	kafkawire.GroupMember

	Partitions *uint32 // nil if Kafka does not show them
	State      MemberState
}

// A MemberState says how a member keeps its group from working. It is "" for other members.
type MemberState string

// The values of Member.state in the API.
const (
	Awaited MemberState = "AWAITED"
	Left    MemberState = "LEFT"
)

// SomeMembers has the number of members in one state, and the first of them.
type SomeMembers struct {
	Count int
	First []Member
}

// A detail limits what the descriptions of one call keep.
type detail struct {
	full        bool // the call has at most MaxDetailed keys
	maySeeTopic func(string) bool
}

func (d detail) maySee(topic string) bool { return IsInternal(topic) || d.maySeeTopic(topic) }

// limit returns how many names a description may keep, if a full one may keep so many.
func (d detail) limit(full int) int {
	if d.full {
		return full
	}
	return 1
}

const (
	maxShownMembers = 100
	maxNamedMembers = 3
	maxNamedTopics  = 10
)

// addMembers judges all members, and keeps some of them.
func (d *Description) addMembers(g *kafkawire.DescribedGroup, how detail) {
	members := make([]Member, len(g.Members))
	for n := range members {
		members[n].GroupMember = g.Members[n]
	}
	if g.Assignment != nil {
		d.judgeMembers(members, g.Assignment)
	}
	slices.SortFunc(members, func(a, b Member) int {
		return cmp.Or(cmp.Compare(b.State, a.State), cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.MemberID, b.MemberID))
	})
	d.Awaited = inState(members, Awaited, how.limit(maxNamedMembers))
	d.Left = inState(members, Left, how.limit(maxNamedMembers))
	if how.full {
		for _, m := range members[:min(len(members), maxShownMembers)] {
			d.Members = append(d.Members, m.copied())
		}
	}
}

// judgeMembers gives the members their states and their numbers of partitions.
//
// A member keeps its old epoch until it has given up the partitions that it loses. Some releases hide these
// partitions, so only the epoch shows the member. But a healthy member also keeps its epoch until its next heartbeat.
// So an outdated member that has yet to gain partitions counts only if all outdated members have.
func (d *Description) judgeMembers(members []Member, a *kafkawire.GroupAssignment) {
	var losing, gaining []*Member
	d.Unassigned = d.State == "Stable"
	for n, has := range a.Members {
		m := &members[n]
		m.Partitions = new(uint32(has.Partitions))
		d.Unassigned = d.Unassigned && has.Partitions == 0
		outdated := d.State == "Reconciling" && has.Epoch < a.Epoch
		switch {
		case has.Epoch == kafkawire.EpochLeft:
			m.State = Left
		case outdated && has.Partitions >= has.Target:
			losing = append(losing, m)
		case outdated:
			gaining = append(gaining, m)
		}
		d.PartitionsDue = d.PartitionsDue || has.Partitions < has.Target
	}
	if losing == nil {
		losing = gaining
	}
	for _, m := range losing {
		m.State = Awaited
	}
}

func inState(members []Member, state MemberState, limit int) (some SomeMembers) {
	for _, m := range members {
		if m.State != state {
			continue
		}
		some.Count++
		if len(some.First) < limit {
			some.First = append(some.First, m.copied())
		}
	}
	return some
}

// copied returns a member that does not keep the response in memory.
func (m Member) copied() Member {
	host := m.ClientHost[strings.LastIndexByte(m.ClientHost, '/')+1:] // Java writes name/address, mostly without the name
	m.GroupMember = kafkawire.GroupMember{
		MemberID: clientText(m.MemberID), InstanceID: clientText(m.InstanceID), ClientID: clientText(m.ClientID), ClientHost: clientText(host),
	}
	return m
}

// addSubscription keeps what the members subscribe to.
func (d *Description) addSubscription(a *kafkawire.GroupAssignment, how detail) {
	names := make([]string, len(a.Topics))
	for n, topic := range a.Topics {
		names[n] = topic.Name
	}
	d.addTopics(names, how)
	d.MoreTopics = d.MoreTopics || a.MoreTopics
	d.HasPattern = a.Pattern != ""
	if how.maySeeTopic("") { // a pattern can spell any name, and only the prefix "" grants them all
		d.Pattern = clientText(a.Pattern)
	}
	if how.full && !a.MoreTopics {
		d.consumed = slices.DeleteFunc(slices.Clone(a.Topics), func(t kafkawire.GroupTopic) bool { return t.Partitions == 0 || len(t.Name) > maxClientText })
	}
}

// addTopics keeps the first names that the caller may see. It sorts names.
func (d *Description) addTopics(names []string, how detail) {
	slices.Sort(names)
	for _, name := range names {
		if how.maySee(name) && len(d.Topics) < how.limit(maxNamedTopics) {
			d.Topics = append(d.Topics, clientText(name))
		} else {
			d.MoreTopics = true
		}
	}
}
