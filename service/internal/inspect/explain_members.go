package inspect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A Member is a member of a group. Its fields are documented at the message Member in coordinators.proto.
type Member struct {
	kafkawire.GroupMember

	Partitions *uint32 // the number of assigned partitions; nil if Kafka doesn't report it
	State      MemberState
}

// A MemberState says why a member is holding up its group. It is "" for a member that causes no problem.
type MemberState string

// The values of Member.state in the API.
const (
	Awaited MemberState = "AWAITED"
	Left    MemberState = "LEFT"
)

// SomeMembers counts the members that are in one state, and lists the first few of them.
type SomeMembers struct {
	Count int
	First []Member
}

// A detail value controls what goes into a [Description]: how many members and topics to list, and which topic names the
// caller may see.
type detail struct {
	full          bool              // the call has at most MaxDetailed keys
	checksOffsets bool              // the call has at most maxOffsetChecks keys
	maySeeTopic   func(string) bool // nil allows all names
}

func (d detail) maySee(topic string) bool {
	return d.maySeeTopic == nil || IsInternal(topic) || d.maySeeTopic(topic)
}

// limit returns how many members or topics a description may name: the given number, or just 1 if the call has more than
// MaxDetailed keys.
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

// addMembers works out the state of every member, and copies a limited number of members into the description.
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

// judgeMembers sets each member's state and number of partitions, as well as d.Unassigned and d.PartitionsDue.
//
// A member that a rebalance is waiting for gets the state Awaited.
func (d *Description) judgeMembers(members []Member, a *kafkawire.GroupAssignment) {
	var losingPartitions, gainingPartitions []*Member
	d.Unassigned = d.State == "Stable"

	for n, has := range a.Members {
		m := &members[n]
		m.Partitions = new(uint32(has.Partitions))
		d.Unassigned = d.Unassigned && has.Partitions == 0

		// Find the members that the rebalance is waiting for. It waits for members to give up partitions, but some Kafka
		// versions don't report those partitions. So look for members whose epoch is still behind the group's.
		outdated := d.State == "Reconciling" && has.Epoch < a.Epoch
		switch {
		case has.Epoch == kafkawire.EpochLeft:
			m.State = Left
		case outdated && has.Partitions >= has.Target:
			losingPartitions = append(losingPartitions, m)
		case outdated:
			gainingPartitions = append(gainingPartitions, m)
		}
		d.PartitionsDue = d.PartitionsDue || has.Partitions < has.Target
	}

	// Mark as Awaited the members that the rebalance is waiting for. Those are the members that must give up partitions. A
	// member that only gains partitions can catch up at its next heartbeat, so mark it only if no member is losing any.
	if losingPartitions == nil {
		losingPartitions = gainingPartitions
	}
	for _, m := range losingPartitions {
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

// copied returns a copy of the member with its own, shortened strings, so that it doesn't keep the response in memory.
func (m Member) copied() Member {
	host := m.ClientHost[strings.LastIndexByte(m.ClientHost, '/')+1:] // Kafka reports "name/address", usually without the name
	m.GroupMember = kafkawire.GroupMember{
		MemberID: clientText(m.MemberID), InstanceID: clientText(m.InstanceID), ClientID: clientText(m.ClientID), ClientHost: clientText(host),
	}
	return m
}

// addSubscription records in d the topics and the regular expression that the group's members subscribe to.
func (d *Description) addSubscription(a *kafkawire.GroupAssignment, how detail) {
	names := make([]string, len(a.Topics))
	for n, topic := range a.Topics {
		names[n] = topic.Name
	}
	d.addTopics(names, how)
	d.MoreTopics = d.MoreTopics || a.MoreTopics
	d.HasPattern = a.Pattern != ""
	// The group's regular expression can reveal any topic name, so show it only to a caller who may see all topics.
	// maySee("") tests for that: permissions are name prefixes, and only the empty prefix, which allows every topic,
	// matches the name "".
	if how.maySee("") {
		d.Pattern = clientText(a.Pattern)
	}
	if how.checksOffsets && !a.MoreTopics {
		d.consumed = slices.DeleteFunc(slices.Clone(a.Topics), func(t kafkawire.GroupTopic) bool { return t.Partitions == 0 || len(t.Name) > maxClientText })
	}
}

// addTopics sorts names in place, and adds the first few that the caller may see to d.Topics.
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
