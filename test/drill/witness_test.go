package drill

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// keys[i] is a key that hashes to partition i of an internal topic. Each key serves both as a group id and as a
// transactional id.
var keys = func() (keys [partitions]string) {
	for letter := range int32(partitions) {
		key := "key-" + string('a'+letter)
		keys[kafkatest.PartitionOf(key, partitions)] = key
	}
	return keys
}()

// A witness is a plain Kafka client that writes to every partition to find out which writes really work. The drill
// compares coordsvc's answers with the witness's results.
type witness struct {
	cluster *cluster
	topics  []topic // the user topics
	serial  atomic.Int64

	mu           sync.Mutex
	acknowledged map[topicPartition][]string
}

// An attempt is the result of one write to a partition. For an internal topic, the write is an offset commit or an
// InitProducerId request.
type attempt struct {
	leader   int32
	epoch    int32 // the leader epoch, which reveals a leader that left and came back
	replicas int
	inSync   int
	err      error
}

func (a attempt) String() string {
	if a.err != nil {
		return fmt.Sprintf("fails (leader %d, %d in sync): %v", a.leader, a.inSync, a.err)
	}
	return fmt.Sprintf("works (leader %d, %d in sync)", a.leader, a.inSync)
}

// A survey holds the result of a test write to every partition.
type survey map[topicPartition]attempt

func (s survey) String() string {
	var failing, lacking int
	for _, a := range s {
		if a.err != nil {
			failing++
		}
		if a.inSync < a.replicas {
			lacking++
		}
	}
	return fmt.Sprintf("of %d partitions %d fail and %d are under-replicated", len(s), failing, lacking)
}

func (s survey) equal(other survey) bool {
	return maps.EqualFunc(s, other, func(a, b attempt) bool {
		sameLayout := a.leader == b.leader && a.epoch == b.epoch && a.inSync == b.inSync
		return sameLayout && (a.err == nil) == (b.err == nil)
	})
}

// working counts the partitions of a topic that accept writes.
func (s survey) working(topic string) (count int) {
	for p, a := range s {
		if p.topic == topic && a.err == nil {
			count++
		}
	}
	return count
}

// failure returns an error if the survey's test write to any partition failed. It ignores partitions whose write had also
// failed in the earlier survey `before`, which may be nil.
func (s survey) failure(before survey) error {
	var failures []string
	for p, a := range s {
		if a.err != nil && before[p].err == nil {
			failures = append(failures, fmt.Sprintf("%v %v", p, a))
		}
	}
	if len(failures) == 0 {
		return nil
	}
	return fmt.Errorf("writes to %d partitions fail; for example, %s", len(failures), slices.Min(failures))
}

// survey writes to all partitions concurrently, and returns the results.
func (w *witness) survey() survey {
	names := []string{offsetsTopic, transactionsTopic}
	for _, t := range w.topics {
		names = append(names, t.name)
	}
	l, layoutErr := metadataAt(w.cluster.upToDateBroker())

	result := survey{}
	var attempts sync.WaitGroup
	for _, name := range names {
		for partition := range int32(partitions) {
			attempts.Go(func() {
				p := topicPartition{name, partition}
				listed := l.partitions[p]
				a := attempt{leader: listed.Leader, epoch: listed.LeaderEpoch, replicas: len(listed.Replicas), inSync: len(listed.ISR)}
				if slices.Contains(l.brokers, a.leader) {
					a.err = w.write(w.cluster.Broker(a.leader), p)
				} else {
					a.err = cmp.Or(layoutErr, errors.New("no leader"))
				}
				w.mu.Lock()
				defer w.mu.Unlock()
				result[p] = a
			})
		}
	}
	attempts.Wait()
	return result
}

func (w *witness) write(leader *kafkatest.Broker, p topicPartition) error {
	serial := w.serial.Add(1)
	switch p.topic {
	case offsetsTopic:
		return commit(leader, keys[p.partition], serial)
	case transactionsTopic:
		return initProducer(leader, keys[p.partition])
	}
	record := fmt.Sprintf("<record %d>", serial)
	if err := produce(leader, p, nil, []byte(record)); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acknowledged[p] = append(w.acknowledged[p], record)
	return nil
}

// steady repeats the test writes to every partition (a [survey]) until two consecutive surveys agree, and returns the last
// one. It fails if that doesn't happen within changeTimeout.
func (w *witness) steady() (survey, error) {
	last := w.survey()
	err := eventually(changeTimeout, func() error {
		previous := last
		last = w.survey()
		if !last.equal(previous) {
			return errors.New("the state does not become steady")
		}
		return nil
	})
	return last, err
}

// findRecords returns an error if an acknowledged record is missing from any partition that accepts writes.
func (w *witness) findRecords(now survey) error {
	for p, records := range w.acknowledged {
		if now[p].err != nil {
			continue
		}
		log, err := fetch(w.cluster.Broker(now[p].leader), p)
		if err != nil {
			return fmt.Errorf("cannot read %v: %w", p, err)
		}
		for _, record := range records {
			if !bytes.Contains(log, []byte(record)) {
				return fmt.Errorf("%v lacks the acknowledged %s", p, record)
			}
		}
	}
	return nil
}
