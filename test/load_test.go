package test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

var bothCPUs sync.Mutex

// heavy marks a test that keeps the CPUs busy. Such a test runs in parallel with tests that mostly wait, but never with
// another heavy test.
func heavy(t *testing.T) {
	t.Helper()
	t.Parallel()
	bothCPUs.Lock()
	t.Cleanup(bothCPUs.Unlock)
}

// A load is a set of goroutines that keep making calls until stop is called.
type load struct {
	cancel  context.CancelFunc
	callers sync.WaitGroup
}

// startLoad starts goroutines that call the given function repeatedly, with a pause after each call. They stop when the
// test ends, at the latest.
func startLoad(t testing.TB, callers int, pause time.Duration, ask func(ctx context.Context, caller int)) *load {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	l := &load{cancel: cancel}
	for caller := range callers {
		l.callers.Go(func() {
			for ctx.Err() == nil {
				// Stopping the load doesn't cancel a call that is in progress.
				ask(context.WithoutCancel(ctx), caller)
				select {
				case <-ctx.Done():
				case <-time.After(pause):
				}
			}
		})
	}
	t.Cleanup(l.stop)
	return l
}

func (l *load) stop() {
	l.cancel()
	l.callers.Wait()
}

// inSync returns nil if the broker at addr reports the expected counts: both the number of brokers and the ISR size of
// each __consumer_offsets partition must equal replicas. An operator waits for this state before stopping the next broker.
func inSync(addr string, replicas int) error {
	conn, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(2 * time.Second)); err != nil {
		return err
	}

	const version = 5 // every Kafka version since 1.0 supports Metadata v5
	frame, err := kafkawire.AppendRequest(nil, kafkawire.RequestHeader{Version: version, CorrelationID: 1, ClientID: "test"},
		&kafkawire.MetadataRequest{Topics: []string{"__consumer_offsets"}})
	if err != nil {
		return err
	}
	if _, err := conn.Write(frame); err != nil {
		return err
	}

	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return err
	}
	answer := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(conn, answer); err != nil {
		return err
	}
	_, body, err := kafkawire.DecodeResponseHeader(answer, kafkawire.APIKeyMetadata, version)
	if err != nil {
		return err
	}
	var m kafkawire.MetadataResponse
	if err := m.Decode(body, version); err != nil {
		return err
	}

	if len(m.Brokers) != replicas || len(m.Topics) != 1 || len(m.Topics[0].Partitions) == 0 {
		return fmt.Errorf("%d brokers, %d topics", len(m.Brokers), len(m.Topics))
	}
	var errs []error
	for _, p := range m.Topics[0].Partitions {
		if len(p.ISR) != replicas {
			errs = append(errs, fmt.Errorf("partition %d has %d in sync", p.Partition, len(p.ISR)))
		}
	}
	return errors.Join(errs...)
}

// A failures value counts the errors that occur under load, and keeps the messages of the first ten.
type failures struct {
	mu    sync.Mutex
	count int
	first []string
}

func (f *failures) add(format string, args ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count++
	if len(f.first) < 10 {
		f.first = append(f.first, fmt.Sprintf("%s: %s", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...)))
	}
}

func (f *failures) report(t testing.TB) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.count > 0 {
		t.Errorf("%d failures under load, among them:", f.count)
		for _, s := range f.first {
			t.Error(s)
		}
	}
}
