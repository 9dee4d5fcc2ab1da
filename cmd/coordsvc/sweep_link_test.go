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

// A fault makes one kind of request fail. For example, with skip=2 and times=1, only the third such request fails.
// Requests are counted separately for each broker.
type fault struct {
	request     string // the name of an API, or "dial"
	how         faultKind
	skip, times int
	broker      int // 0 means all brokers
}

// A faultKind says how a request fails.
type faultKind string

const (
	closed   faultKind = "close"   // the dial is refused, or the connection closes before the response
	silenced faultKind = "silence" // nothing more gets through, and the connection stays open
	cutShort faultKind = "cut"     // the connection closes in the middle of the response
)

// always is a value for fault.times that makes all remaining requests fail. No call sends as many as 999 requests.
const always = 999

func (f fault) String() string {
	return fmt.Sprintf("%s,%s,skip=%d,times=%d,broker=%d", f.request, f.how, f.skip, f.times, f.broker)
}

// requestCounts holds the number of requests by API name (or "dial"), and then by broker.
type requestCounts map[string]map[int]int

// faults lists the faults that would affect at least one of the counted requests. The order is deterministic.
func (sent requestCounts) faults() (all []fault) {
	const maxSkipped = 8 // to limit the number of cases, fault.times is always 1 if fault.skip is at least this large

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

// A faultyLink sits between coordsvc and the brokers, counts the requests, and injects a fault into them.
type faultyLink struct {
	mu    sync.Mutex
	fault fault
	sent  requestCounts
	hits  int

	hitTopicConfigs atomic.Bool // the fault has hit a request for topic configs, which a broker may have to read from ZooKeeper
}

// insertLink routes the connections to the brokers through a faultyLink, which has no fault yet. If misrouted is a node id
// other than 0, connections to that broker go to broker 1 instead.
func (s *stage) insertLink(misrouted int) *faultyLink {
	link := &faultyLink{sent: requestCounts{}}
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

		switch link.faultFor("dial", broker) {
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

// set replaces the link's fault, and resets the counters. It returns their old values: how many requests were sent, and
// how many of them the old fault hit. Connections that the old fault has silenced stay silent.
func (l *faultyLink) set(f fault) (sent requestCounts, hits int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	sent = l.sent
	hits = l.hits

	l.fault = f
	l.sent = requestCounts{}
	l.hits = 0

	return sent, hits
}

// faultFor counts a request, and returns how that request must fail. It returns "" if the request should succeed.
func (l *faultyLink) faultFor(request string, broker int) faultKind {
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
	how := c.link.faultFor(api.String(), c.broker)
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

// kindOfRequest decodes the first request in the written bytes. It returns the API, and whether the request reads topic
// configs.
func kindOfRequest(written []byte) (api kafkawire.APIKey, readsTopicConfigs bool) {
	const sizeBytes = 4

	frame := written[sizeBytes:][:binary.BigEndian.Uint32(written)]
	api, header, body, _ := kafkawire.DecodeRequestHeader(frame)

	var configs kafkawire.DescribeConfigsRequest
	readsConfigs := api == kafkawire.APIKeyDescribeConfigs && configs.Decode(body, header.Version) == nil

	return api, readsConfigs && configs.Resources[0].Type == kafkawire.ConfigResourceTopic
}
