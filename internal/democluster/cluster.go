// Package democluster simulates a Kafka cluster in this process, for coordsvc demo and for tests. The cluster has
// topics, a controller quorum, groups and transactional ids, but stores no records. It answers only the requests that
// coordsvc sends.
//
// A [Layout] describes a cluster. A scene is a named Layout that shows a cluster in a particular state, such as
// "outage", so that tests can ask coordsvc about it (see [Scene]).
package democluster

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// ClusterID is the cluster id that the brokers report. The commands ok-to-stop and is-whole use it to notice that they
// are talking to the demo instead of a real cluster.
const ClusterID = "coordsvc-demo"

// A Cluster is a running simulated cluster. After the start, only the methods [Cluster.Change] and
// [Cluster.Report] change its Layout.
type Cluster struct {
	mu     sync.RWMutex // keeps Change and Report from running while a response is being built
	ports  []*port
	layout Layout
	listed []kafkawire.MetadataBroker
	addrs  []string
	topics []kafkawire.MetadataTopic // the internal topics, indexed by key type, and then the user topics
	byName map[string]Topic          // the user topics
	// groups and transactions are keyed by the node id of their coordinator.
	groups       map[int32][]kafkawire.ListedGroup
	transactions map[int32][]kafkawire.ListedTransaction

	started time.Time
	stale   map[int32]staleBroker // by node id

	ctx  context.Context // ends with Close
	stop context.CancelFunc
	work sync.WaitGroup
}

// Start starts a simulated cluster. The brokers in layout.Down and layout.Crashed accept no connections. The
// caller must call Close.
func Start(layout Layout) (*Cluster, error) {
	if layout.Listen == nil {
		layout.Listen = func(int32) (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }
	}
	if layout.Reopen == nil {
		layout.Reopen = net.Listen
	}

	ctx, stop := context.WithCancel(context.Background())
	c := &Cluster{layout: layout, topics: layout.topics(), started: time.Now(), ctx: ctx, stop: stop}
	c.placeKeys()
	c.byName = map[string]Topic{}
	for _, topic := range layout.Topics {
		c.byName[topic.Name] = topic
	}

	c.mu.Lock() // no broker may respond before all of them are listed
	defer c.mu.Unlock()
	for node := int32(1); node <= layout.Brokers; node++ {
		if slices.Contains(layout.Down, node) {
			continue
		}
		listener, err := layout.Listen(node)
		if err != nil {
			stop()
			return nil, err
		}
		host, digits, _ := net.SplitHostPort(listener.Addr().String())
		number, _ := strconv.Atoi(digits)
		p := &port{broker: kafkawire.MetadataBroker{NodeID: node, Host: host, Port: int32(number), Rack: rackOf(node)}}
		c.addrs = append(c.addrs, listener.Addr().String())
		c.listed = append(c.listed, p.broker)
		c.ports = append(c.ports, p)
		if slices.Contains(layout.Crashed, node) {
			listener.Close()
		} else {
			c.open(p, listener)
		}
	}
	c.updateStale()
	return c, nil
}

// Addrs returns the addresses of the brokers that were not in Layout.Down when the cluster started.
func (c *Cluster) Addrs() []string { return c.addrs }

// Close closes all listeners and connections, and waits for their goroutines to end.
func (c *Cluster) Close() {
	c.stop()
	c.work.Wait()
}

func (c *Cluster) accept(ctx context.Context, node int32, listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		c.work.Go(func() {
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			for c.exchange(node, conn) == nil {
			}
		})
	}
}

// maxRequestBytes is Kafka's default for socket.request.max.bytes.
const maxRequestBytes = 100 << 20

// exchange answers one request.
func (c *Cluster) exchange(node int32, conn net.Conn) error {
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return err
	}
	if size > maxRequestBytes {
		return errUnsupported
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return err
	}
	key, header, body, err := kafkawire.DecodeRequestHeader(frame)
	if err != nil {
		return err
	}

	c.mu.RLock()
	resp, err := c.asSeenBy(node, key).respond(node, key, header.Version, body)
	c.mu.RUnlock()
	if err != nil {
		return err
	}
	if c.layout.Alter != nil {
		c.layout.Alter(node, resp)
	}

	if frame, err = kafkawire.AppendResponse(nil, header.CorrelationID, header.Version, resp); err != nil {
		return err
	}
	_, err = conn.Write(frame)
	return err
}
