package kafkatest

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file has the scripts and handlers for [OddBrokers]. The general-purpose handlers are in handlers.go.

// lookups returns a script that uses h for every FindCoordinator request.
func lookups(h Handler) func(*Stub) { return on(kafkawire.APIKeyFindCoordinator, h) }

// handshakes returns a script that uses h for every ApiVersions request.
func handshakes(h Handler) func(*Stub) { return on(kafkawire.APIKeyAPIVersions, h) }

func on(key kafkawire.APIKey, h Handler) func(*Stub) { return func(s *Stub) { s.On(key, h) } }

// all combines several stub setup functions into one, which calls them in order.
func all(scripts ...func(*Stub)) func(*Stub) {
	return func(s *Stub) {
		for _, script := range scripts {
			script(s)
		}
	}
}

func speaks(key kafkawire.APIKey, lowest, highest kafkawire.Version) func(*Stub) {
	return func(s *Stub) { s.SetAPI(key, kafkawire.VersionRange{Min: lowest, Max: highest}) }
}

func greets(text string) func(*Stub) {
	return func(s *Stub) { s.OnConnect(func(c *Conn) { c.Write([]byte(text)) }) }
}

func slowly(d time.Duration) func(*Stub) {
	h := After(d, Default)
	return all(handshakes(h), lookups(h), on(kafkawire.APIKeyMetadata, h))
}

// then calls both handlers, in order, for the same request.
func then(first, second Handler) Handler {
	return func(r *Request) {
		first(r)
		second(r)
	}
}

// above uses h for requests with an API version above v, and Default for the rest.
func above(v kafkawire.Version, h Handler) Handler {
	return func(r *Request) {
		if r.Version > v {
			h(r)
			return
		}
		Default(r)
	}
}

// defaultFrame returns the default response as an encoded frame.
func defaultFrame(r *Request) []byte {
	frame, err := kafkawire.AppendResponse(nil, r.CorrelationID, r.Version, r.DefaultAnswer())
	if err != nil {
		panic(err)
	}
	return frame
}

func trickle(r *Request) {
	for _, b := range defaultFrame(r) {
		r.Conn.Write([]byte{b})
		if !r.Conn.Sleep(200 * time.Millisecond) {
			return
		}
	}
}

// half sends the first half of the default response, and then calls h.
func half(h Handler) Handler {
	return func(r *Request) {
		frame := defaultFrame(r)
		r.Conn.Write(frame[:len(frame)/2])
		h(r)
	}
}

// inPairs answers two pipelined requests in one write, in their order or swapped.
func inPairs(swapped bool) Handler {
	return func(r *Request) {
		r.Conn.Sleep(5 * time.Millisecond)
		select {
		case next := <-r.Conn.queue:
			if swapped {
				r, next = next, r
			}
			r.Conn.Cork()
			Default(r)
			Default(next)
			r.Conn.Uncork()
		default:
			Default(r)
		}
	}
}

// throttled responds with the given throttle time in milliseconds. It then mutes the connection, handling no requests
// for the given duration.
func throttled(millis int32, mute time.Duration) Handler {
	return func(r *Request) {
		answer := r.DefaultAnswer().(*kafkawire.FindCoordinatorResponse)
		answer.ThrottleMillis = millis
		r.Reply(answer)
		r.Conn.Sleep(mute)
	}
}

func withID(f func(int32) int32) Handler {
	return func(r *Request) { r.ReplyAs(f(r.CorrelationID), r.Version, r.DefaultAnswer()) }
}

func zeroIDOnErrors(r *Request) {
	r.ReplyAs(0, r.Version, &kafkawire.FindCoordinatorResponse{Coordinators: []kafkawire.Coordinator{NoCoordinator(15)}})
}

// body sends a frame with the correct correlation id, followed by the given bytes.
func body(parts ...[]byte) Handler {
	return func(r *Request) {
		r.Conn.Write(rawFrame(r.CorrelationID, slices.Concat(parts...)))
	}
}

func filled(n int, b byte) []byte { return slices.Repeat([]byte{b}, n) }

func tlsAlert(r *Request) {
	r.Conn.Write([]byte{0x15, 3, 3, 0, 2, 2, 10}) // fatal, unexpected_message
	r.Conn.Close()
}

func webPage(r *Request) {
	r.Conn.Write([]byte("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n"))
	r.Conn.Close()
}

// reorder lets f reorder, add or remove the results in the default FindCoordinator response.
func reorder(f func([]kafkawire.Coordinator) []kafkawire.Coordinator) Handler {
	return func(r *Request) {
		answer := r.DefaultAnswer().(*kafkawire.FindCoordinatorResponse)
		answer.Coordinators = f(answer.Coordinators)
		r.Reply(answer)
	}
}

func reversed(rows []kafkawire.Coordinator) []kafkawire.Coordinator {
	slices.Reverse(rows)
	return rows
}

func without(key string) func([]kafkawire.Coordinator) []kafkawire.Coordinator {
	return func(rows []kafkawire.Coordinator) []kafkawire.Coordinator {
		return slices.DeleteFunc(rows, func(row kafkawire.Coordinator) bool { return row.Key == key })
	}
}

func and(key string) func([]kafkawire.Coordinator) []kafkawire.Coordinator {
	return func(rows []kafkawire.Coordinator) []kafkawire.Coordinator {
		return slices.Insert(rows, 0, kafkawire.Coordinator{Key: key, NodeID: 9, Host: "wrong", Port: 9})
	}
}

func distinct(rows []kafkawire.Coordinator) []kafkawire.Coordinator {
	seen := make(map[string]bool)
	return slices.DeleteFunc(rows, func(row kafkawire.Coordinator) bool {
		again := seen[row.Key]
		seen[row.Key] = true
		return again
	})
}

func doubled(rows []kafkawire.Coordinator) []kafkawire.Coordinator { return slices.Repeat(rows, 2) }

func none([]kafkawire.Coordinator) []kafkawire.Coordinator { return nil }

// inVersion encodes the response and its header in version v, regardless of the request's version.
func inVersion(v kafkawire.Version) Handler {
	return func(r *Request) { r.ReplyAs(r.CorrelationID, v, r.DefaultAnswer()) }
}

// noAPIs, allAPIs and onlyAPIVersions select the APIs that an UNSUPPORTED_VERSION response to ApiVersions lists. Pass
// one of them to [refuse].
func noAPIs(m *kafkawire.APIVersionsResponse) { m.APIs = nil }

func allAPIs(*kafkawire.APIVersionsResponse) {}

func onlyAPIVersions(m *kafkawire.APIVersionsResponse) {
	m.APIs = slices.DeleteFunc(m.APIs, func(a kafkawire.APIVersionRange) bool { return a.Key != kafkawire.APIKeyAPIVersions })
}

// refuse responds with UNSUPPORTED_VERSION to ApiVersions requests above the given version. The callback selects the
// APIs that the response lists.
func refuse(highest kafkawire.Version, list func(*kafkawire.APIVersionsResponse)) Handler {
	return above(highest, func(r *Request) {
		answer := r.Conn.stub.apiVersions(true).(*kafkawire.APIVersionsResponse)
		answer.ErrorCode = kafkawire.ErrUnsupportedVersion
		list(answer)
		r.ReplyAs(r.CorrelationID, 0, answer)
	})
}

func failHandshake(code kafkawire.ErrorCode) Handler {
	return func(r *Request) { r.Reply(&kafkawire.APIVersionsResponse{ErrorCode: code}) }
}

// withoutThrottle rejects ApiVersions v3 and later. It always responds in the v0 format, which has no throttle time.
func withoutThrottle(r *Request) {
	answer := r.Conn.stub.apiVersions(true).(*kafkawire.APIVersionsResponse)
	if r.Version > 2 {
		answer.ErrorCode = kafkawire.ErrUnsupportedVersion
	}
	r.ReplyAs(r.CorrelationID, 0, answer)
}

// wrongHeader responds with header v1, which has tagged fields, although ApiVersions always uses header v0.
func wrongHeader(r *Request) {
	frame := defaultFrame(r)
	r.Conn.Write(rawFrame(r.CorrelationID, slices.Concat([]byte{0}, frame[8:])))
}

// taggedHandshake adds unknown tagged fields to each struct in an ApiVersions response of v3 or later.
func taggedHandshake(r *Request) {
	if r.Version < 3 {
		Default(r)
		return
	}
	list := r.Conn.stub.apiVersions(true).(*kafkawire.APIVersionsResponse)
	b := rawBytes{}.int16(0).uvarint(uint64(len(list.APIs)) + 1)
	for _, a := range list.APIs {
		b = b.int16(int16(a.Key)).int16(int16(a.Min)).int16(int16(a.Max)).tags()
	}
	r.Conn.Write(rawFrame(r.CorrelationID, b.int32(0).tags()))
}

// tagged adds unknown tagged fields to a FindCoordinator response: to the header, each result and the body.
func tagged(r *Request) {
	b := rawBytes{}.tags().int32(0).uvarint(uint64(len(r.Keys)) + 1)
	for _, key := range r.Keys {
		b = b.row(r.Conn.stub.row(r, key)).tags()
	}
	r.Conn.Write(rawFrame(r.CorrelationID, b.tags()))
}

// v4 sends a FindCoordinator response in the format of v4 and later, but replaces its final tagged fields with the
// given bytes.
func v4(end rawBytes) Handler {
	return func(r *Request) {
		b := rawBytes{0}.int32(0).uvarint(uint64(len(r.Keys)) + 1)
		for _, key := range r.Keys {
			b = append(b.row(r.Conn.stub.row(r, key)), 0)
		}
		r.Conn.Write(rawFrame(r.CorrelationID, append(b, end...)))
	}
}

// nullHost answers with a host that is null, which the schema forbids.
func nullHost(code int16) Handler {
	return func(r *Request) {
		b := rawBytes{0}.int32(0).uvarint(uint64(len(r.Keys)) + 1)
		for _, key := range r.Keys {
			b = b.compact(key).int32(-1)
			b = append(b, 0) // null
			b = append(b.int32(-1).int16(code).compact(""), 0)
		}
		r.Conn.Write(rawFrame(r.CorrelationID, append(b, 0)))
	}
}

// failing returns the error code for the given key, and the default result for other keys.
func failing(key string, code kafkawire.ErrorCode) Handler {
	return Alter(func(row *kafkawire.Coordinator) {
		if row.Key == key {
			*row = NoCoordinator(code)
			row.Key = key
		}
	})
}

// allForOne fails all keys in a request if the request contains shareKeys[2], the share partition key of the group
// "bad".
func allForOne(code kafkawire.ErrorCode) Handler {
	fail := Fail(code)
	return func(r *Request) {
		if slices.Contains(r.Keys, shareKeys[2]) {
			fail(r)
			return
		}
		Default(r)
	}
}

func onFirstConnection(h Handler) Handler {
	return func(r *Request) {
		if r.Conn.ID == 1 {
			h(r)
			return
		}
		Default(r)
	}
}

func everyThird(h Handler) Handler {
	var n atomic.Int64
	return func(r *Request) {
		if n.Add(1)%3 == 0 {
			h(r)
			return
		}
		Default(r)
	}
}

func idle(end func(*Conn)) Handler {
	return func(r *Request) {
		Default(r)
		r.Conn.Sleep(100 * time.Millisecond)
		end(r.Conn)
	}
}

// balancer simulates a load balancer in front of two brokers. Connections alternate between a broker that supports
// FindCoordinator up to v3 and a broker with the newest Kafka version.
func balancer(s *Stub) {
	old := func(r *Request) bool { return r.Conn.ID%2 == 1 }
	s.On(kafkawire.APIKeyAPIVersions, func(r *Request) {
		answer := r.Conn.stub.apiVersions(true).(*kafkawire.APIVersionsResponse)
		for i := range answer.APIs {
			if old(r) && answer.APIs[i].Key == kafkawire.APIKeyFindCoordinator {
				answer.APIs[i].Max = 3
			}
		}
		r.Reply(answer)
	})
	s.On(kafkawire.APIKeyFindCoordinator, func(r *Request) {
		if old(r) != (r.Version <= 3) {
			s.t.Errorf("v%d was sent on connection %d", r.Version, r.Conn.ID)
		}
		Default(r)
		if r.Conn.ID < 4 {
			r.Conn.Close() // so that the client reconnects and reaches the other broker
		}
	})
}

func node(id int32, host string, port int32) kafkawire.MetadataBroker {
	return kafkawire.MetadataBroker{NodeID: id, Host: host, Port: port}
}

// unreachableBrokers returns n brokers at addresses where nothing listens.
func unreachableBrokers(n int) []kafkawire.MetadataBroker {
	const discard = 9 // the port of the obsolete Discard Protocol (RFC 863)
	list := make([]kafkawire.MetadataBroker, n)
	for i := range list {
		list[i] = node(int32(i), fmt.Sprintf("127.9.%d.%d", i/250, i%250+1), discard)
	}
	return list
}

func names(brokers ...kafkawire.MetadataBroker) func(*Stub) {
	return func(s *Stub) { s.SetBrokers(brokers...) }
}

func sharedAddress(s *Stub) {
	a, b := s.Broker(), s.Broker()
	b.NodeID++
	s.SetBrokers(a, b)
}

func withMetadata(f func(*kafkawire.MetadataResponse)) func(*Stub) {
	return on(kafkawire.APIKeyMetadata, func(r *Request) {
		answer := r.DefaultAnswer().(*kafkawire.MetadataResponse)
		f(answer)
		r.Reply(answer)
	})
}

// moving advertises an unreachable address in the first Metadata response, and the stub's real address after that.
func moving() Handler {
	var asked atomic.Int64
	return func(r *Request) {
		answer := r.DefaultAnswer().(*kafkawire.MetadataResponse)
		if asked.Add(1) == 1 {
			answer.Brokers = []kafkawire.MetadataBroker{node(r.Conn.stub.node, "127.9.0.1", 9)}
		}
		r.Reply(answer)
	}
}

// piece is the number of bytes per write for huge responses, so that the stub itself needs little memory.
const piece = 32 << 10

// many returns n keys of typical length. n must be at most 2,000.
func many(n int) []string { return slices.Clone(usualKeys()[:n]) }

var usualKeys = sync.OnceValue(func() []string { // cached, because tests call OddBrokers hundreds of times
	keys := make([]string, 2_000)
	for i := range keys {
		keys[i] = fmt.Sprintf("consumer-group-%05d", i)
	}
	return keys
})

// manyRows sends a response of about the largest size that coordsvc accepts, which is 128 times the request size. The
// response is filled with tiny results for keys that were not requested.
func manyRows(r *Request) {
	const row = 17
	n := 128 * len(r.Frame) / row
	head := rawBytes{0}.int32(0).uvarint(uint64(n) + 1)
	r.announce(len(head) + n*row + 1)
	r.Conn.Write(head)
	buf := make(rawBytes, 0, piece+row)
	for i := range n {
		key := string([]byte{byte(i >> 16), byte(i >> 8), byte(i)})
		buf = append(buf.row(kafkawire.Coordinator{Key: key, Port: 1}), 0)
		if len(buf) >= piece && !r.flush(&buf) {
			return
		}
	}
	buf = append(buf, 0)
	r.flush(&buf)
}

// manyTopics sends a Metadata v0 response with a million topics whose names are empty.
func manyTopics(r *Request) {
	const topic, n = 8, 1_000_000
	self := r.Conn.stub.Broker()
	head := rawBytes{}.int32(1).int32(self.NodeID).string(self.Host).int32(self.Port).int32(n)
	r.announce(len(head) + n*topic)
	r.Conn.Write(head)
	r.zeros(n * topic)
}

// endless sends a complete frame of zeros that is just below the maximum frame size.
func endless(r *Request) {
	const size = 16<<20 - 100
	r.announce(size)
	r.zeros(size)
}

// heavySingles sends a valid single-key response that ends with an unknown tagged field of 120 KiB.
func heavySingles(r *Request) {
	const heavy = 120 << 10
	row := r.Conn.stub.row(r, r.Keys[0])
	b := rawBytes{0}.int32(0).int16(int16(row.ErrorCode)).compact("").int32(row.NodeID).compact(row.Host).int32(row.Port)
	b = b.uvarint(1).uvarint(77).uvarint(heavy)
	r.announce(len(b) + heavy)
	r.Conn.Write(b)
	r.zeros(heavy)
}

// announce starts a frame whose body has n bytes, by sending the size prefix and the correlation id.
func (r *Request) announce(n int) { r.Conn.Write(rawFrame(r.CorrelationID, nil).resized(n + 4)) }

func (r *Request) zeros(n int) {
	for buf := make([]byte, piece); n > 0; n -= len(buf) {
		b := buf[:min(n, piece)]
		if !r.alive() {
			return
		}
		r.Conn.Write(b)
	}
}

// flush writes and empties buf, and reports whether the connection is still open.
func (r *Request) flush(buf *rawBytes) bool {
	r.Conn.Write(*buf)
	*buf = (*buf)[:0]
	return r.alive()
}

func (r *Request) alive() bool {
	select {
	case <-r.Conn.Done():
		return false
	default:
		return true
	}
}

// rawBytes builds a message from Kafka's primitive types. It validates nothing, so the message can be malformed.
type rawBytes []byte

func rawFrame(correlationID int32, body []byte) rawBytes {
	b := rawBytes{}.int32(int32(len(body)) + 4).int32(correlationID)
	return append(b, body...)
}

// resized overwrites the frame's size prefix with n.
func (b rawBytes) resized(n int) rawBytes {
	binary.BigEndian.PutUint32(b, uint32(n))
	return b
}

func (b rawBytes) int16(n int16) rawBytes { return binary.BigEndian.AppendUint16(b, uint16(n)) }

func (b rawBytes) int32(n int32) rawBytes { return binary.BigEndian.AppendUint32(b, uint32(n)) }

func (b rawBytes) uvarint(n uint64) rawBytes { return binary.AppendUvarint(b, n) }

func (b rawBytes) string(s string) rawBytes { return appendRawString(b, s) }

func (b rawBytes) compact(s string) rawBytes { return appendRawCompact(b, s) }

// tags appends two unknown tagged fields, one of which is empty.
func (b rawBytes) tags() rawBytes {
	return append(b.uvarint(2).uvarint(100).uvarint(0).uvarint(300).uvarint(3), "new"...)
}

// row appends one FindCoordinator result in the format of v4 and later, without its tagged fields.
func (b rawBytes) row(row kafkawire.Coordinator) rawBytes {
	return b.compact(row.Key).int32(row.NodeID).compact(row.Host).int32(row.Port).int16(int16(row.ErrorCode)).compact(row.ErrorMessage)
}
