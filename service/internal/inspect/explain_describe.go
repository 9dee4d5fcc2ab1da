package inspect

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/text/keytext"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// A Description is what a coordinator knows about a group or a transactional id. The fields from Exists to OtherType are
// documented at the message KeyDescription in coordinators.proto.
type Description struct {
	Exists                bool
	Similar               string
	State, Type, Protocol string
	Assignor              string
	MemberCount           int
	Members               []Member
	OpenSince             time.Time
	Topics                []string
	MoreTopics, OtherType bool

	// IsOneOfMany reports that the key doesn't exist, and that the call has too many such keys to look for the cause.
	IsOneOfMany bool

	// Awaited holds the members that a rebalance is waiting for. The field Left holds the static members that have
	// disconnected but still keep their place in the group.
	Awaited, Left SomeMembers
	// PartitionsDue reports that a member is still waiting for partitions to be assigned to it.
	PartitionsDue bool
	// Unassigned reports that the group is stable and has members, but none of them has a partition.
	Unassigned bool
	// Missing holds the topics that the group needs but that don't exist. Here, Missing.Count counts topics, not
	// partitions.
	Missing SomePartitions
	// Leaderless are the partitions of the group's topics that have no working leader.
	Leaderless SomePartitions
	Unowned    Unowned
	// HasPattern reports that a member subscribes to topics by a regular expression. Pattern is that expression, or "" if
	// the caller may not see it.
	HasPattern bool
	Pattern    string
	// Timeout is the transaction timeout. It is zero for a group.
	Timeout time.Duration
	// Blocked reports that a transaction is stuck. For a group, this means that one of its offsets stayed pending in an open
	// transaction during repeated checks. For a transactional id, it means that the transaction stayed in the state
	// PrepareCommit, PrepareAbort or PrepareEpochFence.
	Blocked bool
	// ShareState explains what is wrong with the share state topic. It is set only for a share group, and only if that
	// topic does not work. It has either the Partition that doesn't work, or the Finding TopicCannotBeCreated.
	ShareState *Explanation

	// The field consumed lists the topics that are assigned to the group's members. It is nil if the group has more topics
	// than coordsvc keeps, or if the call has too many keys to check their offsets. It is always empty for a streams group,
	// whose assignments consist of tasks instead of partitions.
	consumed []kafkawire.GroupTopic
	// The field subscription holds what [Inspector.checkTopics] needs to know about the group's topics. It is set only for a
	// stable group.
	subscription *subscription
}

const (
	// describedPerRequest limits the keys per describe request. The response is large, because it holds the assignment of
	// each member of each group.
	describedPerRequest = 250
	// maxClientText is how many bytes coordsvc keeps of a string chosen by a Kafka client, such as a client id.
	maxClientText = 250
)

func descriptionGap(why Cause) *Gap {
	return &Gap{Kind: GapDescription, Fact: "whether the key exists, and its state", Cause: why}
}

// These are reasons why a key's description is missing or incomplete. They are allocated once, because thousands of keys
// may point to each of them.
var (
	tooOldForGroups = descriptionGap(Cause{Text: "the broker and coordsvc have no DescribeGroups version in common"})
	tooOldForIDs    = descriptionGap(Cause{Text: "the broker doesn't support DescribeTransactions"})
	onlyOffsets     = descriptionGap(Cause{Text: "the group has no members, and brokers without Metadata v2 may not show whether it has offsets"})
	unknownType     = descriptionGap(Cause{Text: "the broker has a group type that this version of coordsvc doesn't know"})
	notDescribed    = descriptionGap(Cause{Text: "the coordinator's response lacks the key", Failed: true})
	topicsDenied    = &Gap{Kind: GapDescription, Fact: "the state and the members of the group", Cause: DescribeTopics}
)

// describeAll asks a coordinator to describe the keys, in batches. If a batch fails, only its own keys lack a description.
func (i *Inspector) describeAll(ctx context.Context, t kafkawire.KeyType, node int32, all []*Explanation, how detail) {
	ask := func(batch []*Explanation) error {
		_, err := askNode(reads.Optional(ctx), i.cluster, node, func(ctx context.Context, lease *pool.Lease) (any, error) {
			return nil, describe(ctx, lease, t, batch, how)
		})
		return err
	}
	for batch := range slices.Chunk(all, describedPerRequest) {
		tryBatch(batch, ask, noteUndescribed)
		keepSubscriptions(ctx, batch)
	}
}

// noteUndescribed records an error for the served keys that have neither a description nor a reason for its absence.
func noteUndescribed(all []*Explanation, err error) {
	gap := descriptionGap(failed(err))
	for _, e := range all {
		if e.Finding == Serving && e.Description == nil && e.DescriptionNotSeen == nil {
			e.DescriptionNotSeen = gap
		}
	}
}

// describe asks one coordinator to describe up to describedPerRequest keys, and stores the results in the explanations. If
// the coordinator denies access to a key or doesn't serve it, describe records that as the key's diagnosis (see [Finding]).
func describe(ctx context.Context, lease *pool.Lease, t kafkawire.KeyType, all []*Explanation, how detail) error {
	if t == kafkawire.KeyTypeTransaction {
		return describeTransactions(ctx, lease, all, how)
	}
	return describeGroups(ctx, lease, all, how)
}

func describeTransactions(ctx context.Context, lease *pool.Lease, all []*Explanation, how detail) error {
	var resp kafkawire.DescribeTransactionsResponse
	err := lease.Do(ctx, &kafkawire.DescribeTransactionsRequest{TransactionalIDs: distinctKeys(all)}, &resp)
	if pool.KindOf(err) == pool.Unsupported {
		setNotSeen(all, tooOldForIDs)
		return nil
	}
	if err != nil {
		return err
	}

	for _, e := range all {
		n := slices.IndexFunc(resp.Transactions, func(t kafkawire.DescribedTransaction) bool { return t.ID == e.Key })
		switch {
		case e.Key == "", n >= 0 && resp.Transactions[n].ErrorCode == kafkawire.ErrTransactionalIDNotFound: // Kafka rejects an empty id, so none can exist
			e.Description = new(Description)
		case n < 0:
			e.DescriptionNotSeen = notDescribed
		case resp.Transactions[n].ErrorCode != kafkawire.ErrNone:
			e.recordDescribeError(resp.Transactions[n].ErrorCode)
		default:
			e.Description = transactionDescription(&resp.Transactions[n], how)
		}
	}
	return nil
}

func transactionDescription(t *kafkawire.DescribedTransaction, how detail) *Description {
	d := &Description{Exists: true, State: clientText(t.State), Timeout: time.Duration(t.TimeoutMillis) * time.Millisecond}
	d.addTopics(t.Topics, how)
	// Kafka still reports the start time after a transaction has ended, so check the state too.
	if open := t.State == "Ongoing" || d.isEnding(); open && t.StartMillis > 0 {
		d.OpenSince = time.UnixMilli(t.StartMillis)
	}
	return d
}

// A groupAPI is a Kafka API that describes groups. Each group type has its own API. For example, ShareGroupDescribe
// describes share groups, and reports a classic group as not found.
type groupAPI struct {
	key       kafkawire.APIKey
	groupType string
	do        func(ctx context.Context, lease *pool.Lease, ids []string) ([]kafkawire.DescribedGroup, error)
}

// ShareGroup is the value of Description.Type for a share group.
const ShareGroup = "share"

var groupAPIs = []groupAPI{
	{kafkawire.APIKeyDescribeGroups, "classic", func(ctx context.Context, lease *pool.Lease, ids []string) ([]kafkawire.DescribedGroup, error) {
		var resp kafkawire.DescribeGroupsResponse
		err := lease.Do(ctx, &kafkawire.DescribeGroupsRequest{GroupIDs: ids}, &resp)
		return resp.Groups, err
	}},
	{kafkawire.APIKeyConsumerGroupDescribe, "consumer", func(ctx context.Context, lease *pool.Lease, ids []string) ([]kafkawire.DescribedGroup, error) {
		var resp kafkawire.ConsumerGroupDescribeResponse
		err := lease.Do(ctx, &kafkawire.ConsumerGroupDescribeRequest{GroupIDs: ids}, &resp)
		return resp.Groups, err
	}},
	{kafkawire.APIKeyShareGroupDescribe, ShareGroup, func(ctx context.Context, lease *pool.Lease, ids []string) ([]kafkawire.DescribedGroup, error) {
		var resp kafkawire.ShareGroupDescribeResponse
		err := lease.Do(ctx, &kafkawire.ShareGroupDescribeRequest{GroupIDs: ids}, &resp)
		return resp.Groups, err
	}},
	{kafkawire.APIKeyStreamsGroupDescribe, "streams", func(ctx context.Context, lease *pool.Lease, ids []string) ([]kafkawire.DescribedGroup, error) {
		var resp kafkawire.StreamsGroupDescribeResponse
		err := lease.Do(ctx, &kafkawire.StreamsGroupDescribeRequest{GroupIDs: ids}, &resp)
		return resp.Groups, err
	}},
}

// describeGroups fetches the description of each group. Every group type has its own API, and the type isn't known in
// advance, so describeGroups tries the APIs in turn.
func describeGroups(ctx context.Context, lease *pool.Lease, all []*Explanation, how detail) error {
	if !speaks(lease, kafkawire.APIKeyDescribeGroups, 0) {
		setNotSeen(all, tooOldForGroups)
		return nil
	}

	var doubt *Gap // why a group that no API finds may still exist
	if !speaks(lease, kafkawire.APIKeyMetadata, sinceKafka0101) {
		doubt = onlyOffsets
	}

	unresolved := slices.Clone(all)
	for _, api := range groupAPIs {
		if len(unresolved) == 0 || !lease.Offers(api.key) {
			continue
		}

		groups, err := api.do(ctx, lease, distinctKeys(unresolved))
		if pool.KindOf(err) == pool.Unsupported {
			doubt = unknownType
			continue
		}
		if err != nil {
			return err
		}
		if slices.ContainsFunc(groups, func(g kafkawire.DescribedGroup) bool { return g.ErrorCode == kafkawire.ErrUnsupportedVersion }) {
			continue // this group type is disabled on the broker
		}
		unresolved = slices.DeleteFunc(unresolved, func(e *Explanation) bool { return e.readGroup(groups, api.groupType, how) })
	}

	// None of the describe APIs found the remaining groups. They may exist anyway, if the broker is too old to show groups
	// without members, or if coordsvc doesn't support their type. In those two cases, don't report them as missing.
	if doubt != nil {
		setNotSeen(unresolved, doubt)
		return nil
	}
	for _, e := range unresolved {
		e.Description = new(Description)
	}
	return nil
}

// readGroup finds e's key among the groups of a describe response, and stores its description or error in e. It returns
// false only if the broker says that it has no such group of this type, so that the caller can try the next type.
func (e *Explanation) readGroup(groups []kafkawire.DescribedGroup, groupType string, how detail) bool {
	n := slices.IndexFunc(groups, func(g kafkawire.DescribedGroup) bool { return g.ID == e.Key })
	if n < 0 {
		e.DescriptionNotSeen = notDescribed
		return true
	}
	switch g := &groups[n]; {
	case g.ErrorCode == kafkawire.ErrGroupIDNotFound, g.ErrorCode == kafkawire.ErrInvalidGroupID, g.ErrorCode == kafkawire.ErrNone && g.State == "Dead":
		e.OnlyPinged = false
		return false
	case g.ErrorCode == kafkawire.ErrTopicAuthorizationFailed:
		e.Description, e.DescriptionNotSeen = &Description{Exists: true, Type: groupType}, topicsDenied
	case g.ErrorCode != kafkawire.ErrNone:
		e.recordDescribeError(g.ErrorCode)
	default:
		e.Description, e.OnlyPinged = groupDescription(g, groupType, how), false
	}
	return true
}

func groupDescription(g *kafkawire.DescribedGroup, groupType string, how detail) *Description {
	d := &Description{Exists: true, State: clientText(g.State), Type: groupType, Protocol: groupType, MemberCount: len(g.Members)}
	if groupType == groupAPIs[0].groupType {
		d.Protocol = clientText(g.ProtocolType)
	}
	d.Assignor = clientText(g.Assignor)
	d.addMembers(g, how)
	if g.Assignment != nil {
		d.addSubscription(g.Assignment, how)
	}
	if g.Assignment != nil && d.State == "Stable" {
		d.subscription = subscriptionOf(g)
	}
	return d
}

// clientText returns a shortened, valid UTF-8 copy of a text from a Kafka response. Without the copy, the text would keep
// the whole response in memory.
func clientText(text string) string {
	return strings.Clone(strings.ToValidUTF8(keytext.Shorten(text, maxClientText), "\uFFFD"))
}

// recordDescribeError records an error code that a coordinator returned instead of a description. If access is denied,
// or the broker doesn't serve the key's partition, it updates e.Finding. For other errors, it sets e.DescriptionNotSeen.
func (e *Explanation) recordDescribeError(code kafkawire.ErrorCode) {
	if denied(code) || isAboutPartition(code) {
		e.setFinding(findingOf(code))
	} else {
		e.DescriptionNotSeen = descriptionGap(failed(codeError(code)))
	}
}

func setNotSeen(all []*Explanation, gap *Gap) {
	for _, e := range all {
		e.DescriptionNotSeen = gap
	}
}

func distinctKeys(all []*Explanation) []string {
	return slices.Compact(slices.Sorted(slices.Values(keysOfAll(all))))
}
