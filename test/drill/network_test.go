package drill

import (
	"bufio"
	"encoding/binary"
	"net"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

type traffic int

const (
	toBroker traffic = iota // from another broker
	toController
	toZooKeeper
	fromCoordsvc
)

// A route describes a connection: its kind of traffic, and the node ids of its two ends. An id is 0 for ZooKeeper, for
// coordsvc, and for a node that is not known yet.
type route struct {
	traffic  traffic
	from     int32
	to       int32
	clientID string
}

// crosses reports whether the route connects node with a different node, in either direction.
func (r route) crosses(node int32) bool { return (r.from == node) != (r.to == node) }

// A link is one relayed connection.
type link struct {
	route
	client net.Conn
	server net.Conn
	lost   bool // the link silently drops all data; guarded by network.mu
}

// A network is a set of TCP relays. It lets the drill drop a connection's data without needing a firewall.
type network struct {
	t *testing.T

	mu        sync.Mutex
	relays    map[relay]net.Listener
	links     map[*link]bool
	blocks    []func(route) bool
	roundTrip time.Duration // the round-trip time that is added to coordsvc's connections
}

type relay struct {
	route
	target string
}

func newNetwork(t *testing.T) *network {
	return &network{t: t, relays: map[relay]net.Listener{}, links: map[*link]bool{}}
}

// via returns the address of a local TCP relay that forwards to target. It starts one relay per route and target.
func (n *network) via(r route, target string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	key := relay{r, target}
	if n.relays[key] == nil {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if !assert.NoError(n.t, err) {
			return target
		}
		n.t.Cleanup(func() { listener.Close() })
		n.relays[key] = listener
		go n.accept(listener, key)
	}
	return n.relays[key].Addr().String()
}

func (n *network) accept(listener net.Listener, r relay) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		go n.serve(client, r)
	}
}

func (n *network) serve(client net.Conn, r relay) {
	defer client.Close()
	server, err := net.Dial("tcp", r.target)
	if err != nil {
		return
	}
	defer server.Close()

	l := &link{route: r.route, client: client, server: server}
	requests := bufio.NewReader(client)
	if r.traffic == toBroker || r.traffic == toController {
		l.clientID, l.from = sender(requests)
	}
	n.mu.Lock()
	n.links[l] = true
	l.lost = slices.ContainsFunc(n.blocks, func(blocks func(route) bool) bool { return blocks(l.route) })
	n.mu.Unlock()

	go func() {
		n.forward(l, client, bufio.NewReader(server))
		if !n.isLost(l) {
			client.Close()
		}
	}()
	n.forward(l, server, requests)

	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.links, l)
}

var firstNumber = regexp.MustCompile(`\d+`)

// sender returns the client id in a connection's first request, and the id of the node that sent the request. The node id
// is the first number in the client id, as in "raft-client-2" and "broker-2-fetcher-0".
func sender(requests *bufio.Reader) (clientID string, node int32) {
	const start = 14 // after the size, API key, version, correlation id and length of the client id
	header, err := requests.Peek(start)
	if err != nil {
		return "", 0
	}
	header, err = requests.Peek(start + int(binary.BigEndian.Uint16(header[start-2:])))
	if err != nil {
		return "", 0
	}
	clientID = string(header[start:])
	id, _ := strconv.Atoi(firstNumber.FindString(clientID))
	return clientID, int32(id)
}

func (n *network) forward(l *link, to net.Conn, from *bufio.Reader) {
	if l.traffic == fromCoordsvc {
		n.forwardSlowly(l, to, from)
		return
	}
	buffer := make([]byte, 16<<10)
	for {
		size, err := from.Read(buffer)
		if err != nil {
			return
		}
		if !n.isLost(l) {
			to.Write(buffer[:size]) // if the write fails, the read in the other direction fails too and closes the link
		}
	}
}

// forwardSlowly forwards data after a delay of half the round-trip time. It keeps reading while it waits, so that the
// delays of consecutive packets don't add up.
func (n *network) forwardSlowly(l *link, to net.Conn, from *bufio.Reader) {
	type packet struct {
		data []byte
		due  time.Time
	}
	packets := make(chan packet, 256)
	go func() {
		defer close(packets)
		buffer := make([]byte, 16<<10)
		for {
			size, err := from.Read(buffer)
			if err != nil {
				return
			}
			n.mu.Lock()
			due := time.Now().Add(n.roundTrip / 2)
			n.mu.Unlock()
			packets <- packet{slices.Clone(buffer[:size]), due}
		}
	}()

	for p := range packets {
		time.Sleep(time.Until(p.due))
		if !n.isLost(l) {
			to.Write(p.data)
		}
	}
}

// slowDown adds a round-trip time to all of coordsvc's connections, including future connections, until heal is called.
func (n *network) slowDown(roundTrip time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.roundTrip = roundTrip
}

func (n *network) isLost(l *link) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return l.lost
}

// dropData silently drops all further data on each open connection for which isAffected returns true. It leaves new
// connections alone.
func (n *network) dropData(isAffected func(route) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.links {
		l.lost = l.lost || isAffected(l.route)
	}
}

// block silently drops all further data on each connection for which isAffected returns true. It does the same to new
// connections until heal is called. A blocked connection never recovers.
func (n *network) block(isAffected func(route) bool) {
	n.mu.Lock()
	n.blocks = append(n.blocks, isAffected)
	n.mu.Unlock()
	n.dropData(isAffected)
}

// heal ends all blocks and delays. If a connection between two Kafka nodes has lost data, heal closes that connection. It
// leaves coordsvc's dead connections open, because coordsvc must detect and replace them by itself.
func (n *network) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocks = nil
	n.roundTrip = 0
	for l := range n.links {
		if l.lost && l.traffic != fromCoordsvc {
			l.client.Close()
			l.server.Close()
		}
	}
}
