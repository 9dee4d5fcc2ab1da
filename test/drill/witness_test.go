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

// keys has a key for each partition of an internal topic. It names a group and a transactional id.
var keys = func() (keys [partitions]string) {
	for letter := range int32(partitions) {
		key := "key-" + string('a'+letter)
		var hash int32 // Java's String.hashCode
		for _, char := range key {
			hash = 31*hash + char
		}
		keys[max(hash, -hash)%partitions] = key
	}
	return keys
}()

// A witness is a Kafka client that finds out what works.
type witness struct {
	cluster *cluster
	topics  []topic // of users
	serial  atomic.Int64

	mu           sync.Mutex
	acknowledged map[place][]string
}

// An attempt is a write to one partition. For an internal topic, it is a commit.
type attempt struct {
	leader   int32
	epoch    int32 // of the leader; it shows a leader that left and came back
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

// A survey has an attempt for every partition.
type survey map[place]attempt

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
	return fmt.Sprintf("of %d partitions %d fail and %d lack a replica", len(s), failing, lacking)
}

func (s survey) equal(other survey) bool {
	return maps.EqualFunc(s, other, func(a, b attempt) bool {
		sameLayout := a.leader == b.leader && a.epoch == b.epoch && a.inSync == b.inSync
		return sameLayout && (a.err == nil) == (b.err == nil)
	})
}

// working returns in how many partitions of a topic a write works.
func (s survey) working(topic string) (count int) {
	for p, a := range s {
		if p.topic == topic && a.err == nil {
			count++
		}
	}
	return count
}

// failure describes the attempts that fail now. If before is not nil, only those count that worked in it.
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

// survey writes to all partitions concurrently.
func (w *witness) survey() survey {
	names := []string{offsetsTopic, transactionsTopic}
	for _, t := range w.topics {
		names = append(names, t.name)
	}
	l, layoutErr := layoutAt(w.cluster.informed())
	result := survey{}
	var attempts sync.WaitGroup
	for _, name := range names {
		for partition := range int32(partitions) {
			attempts.Go(func() {
				p := place{name, partition}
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

func (w *witness) write(leader *kafkatest.Broker, p place) error {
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

// steady returns a survey once two in a row are equal.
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

// findRecords returns an error if a partition that accepts writes lacks an acknowledged record.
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
