package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A fault lets some requests of one kind pass, and fails the next ones. Each broker counts for itself.
type fault struct {
	request     string // the name of an API, or "dial"
	how         faultKind
	skip, times int
	broker      int // 0 for all
}

// A faultKind says how a request fails.
type faultKind string

const (
	closed   faultKind = "close"   // the dial is refused, or the connection closes before the response
	silenced faultKind = "silence" // nothing more gets through, and the connection stays open
	cutShort faultKind = "cut"     // the connection closes in the middle of the response
)

// always is more requests than a call sends.
const always = 999

func (f fault) String() string {
	return fmt.Sprintf("%s,%s,skip=%d,times=%d,broker=%d", f.request, f.how, f.skip, f.times, f.broker)
}

// A traffic counts requests by their kind, and then by broker.
type traffic map[string]map[int]int

// faults returns the faults that can hit the counted requests, in a fixed order.
func (sent traffic) faults() (all []fault) {
	const maxSkipped = 8 // later requests, such as those of the second look, get only single faults

	for _, request := range slices.Sorted(maps.Keys(sent)) {
		kinds := []faultKind{closed, silenced, cutShort}
		if request == "dial" {
			kinds = kinds[:2]
		}

		counts := maps.Clone(sent[request])
		counts[0] = slices.Max(slices.Collect(maps.Values(counts)))
		for _, broker := range slices.Sorted(maps.Keys(counts)) {
			for skip := range counts[broker] {
				lengths := []int{1, 2, 3, 4, always}
				if skip >= maxSkipped {
					lengths = lengths[:1]
				}

				for _, how := range kinds {
					for _, times := range lengths {
						all = append(all, fault{request, how, skip, times, broker})
					}
				}
			}
		}
	}

	return all
}

// A faultyLink lies between coordsvc and the brokers of a stage.
type faultyLink struct {
	mu    sync.Mutex
	fault fault
	sent  traffic
	hits  int

	hitTopicConfigs atomic.Bool // of all DescribeConfigs requests, only these can wait for ZooKeeper
}

// insertLink puts a link without a fault in front of the brokers. If misrouted is not 0, the address of that broker
// leads to broker 1.
func (s *stage) insertLink(misrouted int) *faultyLink {
	link := &faultyLink{sent: traffic{}}
	dial := s.network.Dial
	addrs := strings.Split(strings.TrimPrefix(s.brokers, "--kafka-brokers="), ",")

	s.network.Dial = func(ctx context.Context, protocol, addr string) (net.Conn, error) {
		broker := slices.Index(addrs, addr) + 1
		switch broker {
		case 0:
			return dial(ctx, protocol, addr)
		case misrouted:
			addr = addrs[0]
		}

		switch link.fate("dial", broker) {
		case closed:
			return nil, &net.OpError{Op: "dial", Net: protocol, Err: syscall.ECONNREFUSED}
		case silenced:
			<-ctx.Done()
		}

		conn, err := dial(ctx, protocol, addr)
		if err != nil {
			return nil, err
		}

		return &faultyConn{Conn: conn, in: conn, out: conn, link: link, broker: broker}, nil
	}

	return link
}

// set replaces the fault, and returns the requests since the last one, and how many of them have failed. A silent
// connection stays silent.
func (l *faultyLink) set(f fault) (sent traffic, hits int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	sent = l.sent
	hits = l.hits

	l.fault = f
	l.sent = traffic{}
	l.hits = 0

	return sent, hits
}

// fate counts a request, and returns how it fails, or "".
func (l *faultyLink) fate(request string, broker int) faultKind {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.sent[request] == nil {
		l.sent[request] = map[int]int{}
	}
	l.sent[request][broker]++

	f := l.fault
	n := l.sent[request][broker]
	isTarget := request == f.request && (f.broker == 0 || f.broker == broker)
	if !isTarget || n <= f.skip || n > f.skip+f.times {
		return ""
	}

	l.hits++
	return f.how
}

type faultyConn struct {
	net.Conn

	in     io.Reader
	out    io.Writer
	link   *faultyLink
	broker int
}

func (c *faultyConn) Read(p []byte) (int, error) { return c.in.Read(p) }

func (c *faultyConn) Write(request []byte) (int, error) {
	const headerAndTwoBytes = 10

	api, readsTopicConfigs := kindOfRequest(request)
	how := c.link.fate(api.String(), c.broker)
	if how != "" && readsTopicConfigs {
		c.link.hitTopicConfigs.Store(true)
	}

	switch how {
	case closed:
		c.in = io.LimitReader(c.Conn, 0)
	case cutShort:
		c.in = io.LimitReader(c.Conn, headerAndTwoBytes)
	case silenced:
		c.out = io.Discard
	}

	return c.out.Write(request)
}

// kindOfRequest describes the first request of a write.
func kindOfRequest(written []byte) (api kafkawire.APIKey, readsTopicConfigs bool) {
	const sizeBytes = 4

	frame := written[sizeBytes:][:binary.BigEndian.Uint32(written)]
	api, header, body, _ := kafkawire.DecodeRequestHeader(frame)

	var configs kafkawire.DescribeConfigsRequest
	readsConfigs := api == kafkawire.APIKeyDescribeConfigs && configs.Decode(body, header.Version) == nil

	return api, readsConfigs && configs.Resources[0].Type == kafkawire.ConfigResourceTopic
}
