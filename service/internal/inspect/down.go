package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// A Roster knows the brokers that belong to a cluster although Metadata does not list them: they are down and still
// have replicas. It also knows the brokers with a failed disk. Only Metadata of all topics shows both, so a Roster remembers it. It is safe for concurrent use.
type Roster struct {
	cluster *pool.Cluster
	memory  *reads.Memory

	mu       sync.Mutex
	members  *members      // of the last successful read
	err      error         // of the last read
	failedAt []string      // the broker of the last read, if it failed
	reading  chan struct{} // closed when the read ends; nil if none runs
	began    time.Time     // of the last read
	state    string        // of the pool's brokers at that time
}

// members are the brokers of a cluster at one moment.
type members struct {
	at         time.Time
	running    partitions.Nodes
	all        map[int32]kafkawire.MetadataBroker // running or down; the host may be empty
	partitions int                                // of all topics
	offline    partitions.Nodes                   // brokers with a replica that is offline and does not work
	hidden     bool                               // ACLs may hide all replicas of a broker that is down
}

const (
	// rosterInterval is how long a read counts while the pool sees no change.
	rosterInterval = time.Minute
	// rosterRetry is the same for a read that failed.
	rosterRetry = 5 * time.Second
	// pausePerPartition makes the read for failed disks cost the same in every cluster: one with 200,000 partitions
	// gets it every 10 minutes.
	pausePerPartition = 3 * time.Millisecond
	// rosterWait is how long callers wait for one read.
	rosterWait = time.Second
)

// NewRoster returns a Roster that has read nothing yet. The cluster remains the caller's.
func NewRoster(cluster *pool.Cluster, memory *reads.Memory) *Roster {
	return &Roster{cluster: cluster, memory: memory}
}

// Refresh begins a read if one is due, and waits briefly for it. The gaps say why Brokers may lack a broker.
func (r *Roster) Refresh(ctx context.Context) []Gap {
	if reading, began := r.begin(true); reading != nil {
		ctx, cancel := context.WithDeadline(ctx, began.Add(rosterWait))
		defer cancel()
		select {
		case <-reading:
		case <-ctx.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	gap := Gap{Kind: GapBroker, Fact: "whether more brokers are down"}
	switch {
	case r.reading != nil:
		gap.Cause = failed(errors.New("no broker has listed the replicas of all topics yet"))
	case r.err != nil:
		gap.Cause = failed(r.err)
	case r.members != nil && r.members.hidden:
		gap.Cause = DescribeTopics
	default:
		return nil
	}
	return []Gap{gap}
}

// begin returns the read in progress, or nil. If disks is true, it also reads although no broker has changed.
func (r *Roster) begin(disks bool) (reading <-chan struct{}, began time.Time) {
	var states []string
	for _, b := range r.cluster.Brokers() {
		if b.NodeID != kafkawire.NoNode || b.State == pool.BrokerDown {
			states = append(states, fmt.Sprint(b.NodeID, b.State == pool.BrokerDown))
		}
	}
	slices.Sort(states)
	state := fmt.Sprint(states)
	r.mu.Lock()
	defer r.mu.Unlock()
	age := time.Since(r.began)
	before := r.members
	due := state != r.state || age > rosterInterval || r.err != nil && age > rosterRetry
	if disks && r.err == nil && before != nil && time.Since(before.at) > max(rosterWait, time.Duration(before.partitions)*pausePerPartition) {
		due = true
		before = nil
	}
	if due && r.reading == nil && r.cluster.Ready() {
		r.reading, r.began, r.state = make(chan struct{}), time.Now(), state
		go r.read(before, r.failedAt)
	}
	return r.reading, r.began
}

// read sends one request at a time, because the response may have megabytes. After a failure, the next read avoids the broker.
func (r *Roster) read(before *members, avoid []string) {
	a := r.memory.NewAccount()
	defer a.Release()
	ctx, cancel := context.WithTimeout(a.Yielding(context.Background()), reads.Timeout)
	defer cancel()
	m, err := askAt(ctx, r.cluster, pool.Want{Avoid: avoid}, func(ctx context.Context, lease *pool.Lease) (*members, error) {
		avoid = []string{lease.Addr()}
		return readMembers(ctx, lease, before)
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err = err
	r.failedAt = avoid
	if err == nil {
		r.members = m
		r.failedAt = nil
	}
	close(r.reading)
	r.reading = nil
}

// readMembers requests all topics only if other brokers run than before, or if replicas have been offline for a while.
func readMembers(ctx context.Context, lease *pool.Lease, before *members) (*members, error) {
	if before != nil && before.holds() && speaks(lease, kafkawire.APIKeyMetadata, 1) {
		now, err := readMetadata(ctx, lease, new(kafkawire.MetadataRequest))
		if err != nil || slices.Equal(now.running, before.running) {
			return before, err
		}
	}
	m := &members{at: time.Now(), all: map[int32]kafkawire.MetadataBroker{}, hidden: true}
	all := &eachTopic{visit: m.add}
	err := lease.Do(ctx, &kafkawire.MetadataRequest{AllTopics: true}, all)
	if err != nil {
		return nil, err
	}
	if len(all.Brokers) == 0 {
		return nil, errStarting
	}
	for _, b := range all.Brokers {
		m.running = append(m.running, b.NodeID)
		m.all[b.NodeID] = kafkawire.MetadataBroker{NodeID: b.NodeID} // the pool knows the address
	}
	slices.Sort(m.running)
	if m.hidden {
		if m.hidden, err = lease.HasAuthorizer(ctx); err != nil {
			return nil, err
		}
		m.hidden = m.hidden && lease.Offers(kafkawire.APIKeyDescribeACLs)
	}
	return m, m.addFenced(ctx, lease)
}

// holds reports whether m is probably still true if the same brokers run.
func (m *members) holds() bool {
	allWork := len(m.all) == len(m.running) && m.offline == nil
	return allWork || time.Since(m.at) < rosterInterval
}

// Missing returns the brokers that have replicas although Metadata does not list them, as of the last read.
func (r *Roster) Missing() partitions.Nodes {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.members == nil {
		return nil
	}
	return partitions.NodesOf(slices.Collect(maps.Keys(r.members.all))).Without(r.members.running)
}

// FailedDisks returns the running brokers with a failed log directory, as of the last read.
func (r *Roster) FailedDisks() []int32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.members
	if m == nil {
		return nil
	}
	return m.offline.Where(m.running.Has)
}

// eachTopic is a Metadata response that does not keep its topics.
type eachTopic struct {
	kafkawire.MetadataResponse
	visit func(*kafkawire.MetadataTopic)
}

func (r *eachTopic) Decode(src []byte, v kafkawire.Version) error {
	return r.DecodeEachTopic(src, v, r.visit)
}

// KeepsNoTopics tells package reads that the response needs memory only while it is decoded.
func (*eachTopic) KeepsNoTopics() {}

// add adds the brokers with replicas of a topic. If coordsvc sees the topic of groups, which has replicas on nearly
// every broker, we take it that no broker is hidden.
func (m *members) add(t *kafkawire.MetadataTopic) {
	m.hidden = m.hidden && t.Name != partitions.Topic(kafkawire.KeyTypeGroup)
	m.partitions += len(t.Partitions)
	for i := range t.Partitions {
		// The brokers of the response are not known yet, so FailedDisks leaves out those that are down.
		reader := partitions.Reader{Release: partitions.Release{Metadata: namesTopics}, Running: t.Partitions[i].OfflineReplicas}
		m.offline = insertAll(m.offline, reader.Read(&t.Partitions[i]).OnFailedDisk)
		for _, node := range t.Partitions[i].Replicas {
			if _, known := m.all[node]; !known && node >= 0 && len(m.all) < maxMembers {
				m.all[node] = kafkawire.MetadataBroker{NodeID: node}
			}
		}
	}
}

// addFenced adds the addresses of the brokers that are down, from Kafka 4.0 on. A broker that was drained remains
// fenced until someone unregisters it, so a fenced broker without replicas counts only if ACLs hide the replicas.
func (m *members) addFenced(ctx context.Context, lease *pool.Lease) error {
	if !speaks(lease, kafkawire.APIKeyDescribeCluster, 2) || len(m.all) == len(m.running) && !m.hidden {
		return nil
	}
	fenced, err := readFenced(ctx, lease)
	if errors.As(err, new(codeError)) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, b := range fenced {
		if _, known := m.all[b.NodeID]; pool.IsHost(b.Host) && (known || m.hidden && len(m.all) < maxMembers) {
			m.all[b.NodeID] = b
		}
	}
	m.hidden = false
	return nil
}

// Brokers returns the brokers of the pool, and those that are down. It begins a read if one is due, but never waits.
func (r *Roster) Brokers() []pool.BrokerStatus {
	r.begin(false)
	r.mu.Lock()
	m := r.members
	r.mu.Unlock()
	list := r.cluster.Brokers()
	if m == nil {
		return list
	}
	down := map[int32]pool.BrokerStatus{}
	for node, b := range m.all {
		if !slices.Contains(m.running, node) {
			down[node] = pool.BrokerStatus{NodeID: node, Host: b.Host, Port: b.Port, Rack: strings.ToValidUTF8(b.Rack, "?"), State: pool.BrokerDown, StateSince: m.at}
		}
	}
	for _, b := range r.cluster.Departed() {
		if _, member := m.all[b.NodeID]; member || m.hidden && time.Since(b.StateSince) < goneAfter {
			down[b.NodeID] = b
		}
	}
	list = slices.DeleteFunc(list, func(b pool.BrokerStatus) bool { // a bootstrap address of a missing broker
		return b.NodeID == kafkawire.NoNode && adopt(down, &b)
	})
	for i := range list {
		delete(down, list[i].NodeID)
	}
	return slices.AppendSeq(list, maps.Values(down))
}

// goneAfter is how long a broker that left counts as down if ACLs hide whether it has replicas.
const goneAfter = 24 * time.Hour

// adopt looks for a stopped broker whose last address equals a bootstrap address. If it finds one, it copies the
// address's dial error to that broker and returns true, so that the list doesn't show the same broker twice.
func adopt(down map[int32]pool.BrokerStatus, address *pool.BrokerStatus) bool {
	for node, b := range down {
		if strings.EqualFold(b.Host, address.Host) && b.Port == address.Port {
			b.LastError = cmp.Or(address.LastError, b.LastError)
			down[node] = b
			return true
		}
	}
	return false
}
