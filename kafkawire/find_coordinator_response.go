package kafkawire

import (
	"fmt"
	"math"
)

// NoNode is the node id that stands for no broker: Kafka returns it, with an empty host and port
// -1, if a key has no coordinator.
const NoNode int32 = -1

// A FindCoordinatorResponse (API key 10, v0 to v6) names the coordinator of each key, or says why there is none.
//
//	ThrottleTimeMs  int32            v1 and later
//	ErrorCode       int16            v0 to v3
//	ErrorMessage    nullable string  v1 to v3
//	NodeId          int32            v0 to v3
//	Host            string           v0 to v3
//	Port            int32            v0 to v3
//	Coordinators    []Coordinator    v4 and later
//	  Key           string
//	  NodeId        int32
//	  Host          string
//	  Port          int32
//	  ErrorCode     int16
//	  ErrorMessage  nullable string
//	  tagged fields
//	tagged fields                    v3 and later
//
// The response uses header v0 in versions 0 to 2, and header v1 in versions 3 and later. Below v4, the response has a
// single coordinator, which Decode stores as one element of Coordinators with an empty Key.
//
// Source: FindCoordinatorResponse.json; KIP-699 (v4).
type FindCoordinatorResponse struct {
	ThrottleTime
	// Coordinators has exactly one element below v4. From v4 on, brokers should send one element per key, in the order of
	// the request. Don't rely on that order, though: match the elements to the request by Key. The decoded strings all
	// point into one copy of the response, so use strings.Clone on any that you keep for long.
	Coordinators []Coordinator
}

// A Coordinator is the answer for one key.
type Coordinator struct {
	// Key is the key from the request, or "" below v4.
	Key string
	// NodeID, Host and Port identify the coordinator. The address is the one that the coordinator advertises for the
	// listener on which the request arrived. After an error, the three fields are [NoNode], "" and -1.
	NodeID int32
	// Host is "" if it was null on the wire. The schema forbids a null host, but librdkafka's mock broker sends one when it
	// returns an error.
	Host      string
	Port      int32
	ErrorCode ErrorCode
	// ErrorMessage is rarely worth showing to a user. On success, brokers send "NONE" (v1 to v3), "" or null. From v4
	// on, they also send "" with most errors. Decode turns null into "", and encoding never writes null.
	ErrorMessage string
}

// minCoordinator is the smallest wire size of an element of Coordinators, in bytes: three empty strings, three numbers
// and no tagged fields.
const minCoordinator = 1 + 4 + 1 + 4 + 2 + 1 + 1

// APIKey returns [APIKeyFindCoordinator].
func (*FindCoordinatorResponse) APIKey() APIKey { return APIKeyFindCoordinator }

// fields is used only for encoding. Every lookup decodes this response, and a [codec] would take about 10% longer for a
// single coordinator, so decoding is written by hand.
func (m *FindCoordinatorResponse) fields(c *codec) {
	if c.version >= 1 {
		c.int32("ThrottleTimeMs", &m.ThrottleMillis)
	}
	if c.version >= FirstBatched {
		c.structs("Coordinators", minCoordinator, &m.Coordinators, func(row *Coordinator) {
			c.string("Key", &row.Key)
			c.int32("NodeId", &row.NodeID)
			c.string("Host", &row.Host)
			c.int32("Port", &row.Port)
			c.errorCode(&row.ErrorCode)
			c.string("ErrorMessage", &row.ErrorMessage)
		})
		return
	}

	if len(m.Coordinators) != 1 {
		c.refuse("", fmt.Errorf("%w: %d coordinators, but below v%d an answer carries exactly one", ErrKeyCount, len(m.Coordinators), FirstBatched))
		return
	}
	row := &m.Coordinators[0]
	c.errorCode(&row.ErrorCode)
	if c.version >= 1 {
		c.string("ErrorMessage", &row.ErrorMessage)
	}
	c.int32("NodeId", &row.NodeID)
	c.string("Host", &row.Host)
	c.int32("Port", &row.Port)
}

// Decode implements [Response]. It fills m from src, a body in version v.
func (m *FindCoordinatorResponse) Decode(src []byte, v Version) error {
	return m.decode(src, v, math.MaxInt)
}

// DecodeFor is like Decode, but takes the number of keys in the request, and rejects a response with more than 2*keys+1
// coordinators. A correct response has one per key. The limit exists because a decoded coordinator takes several times
// its wire size, so a hostile broker could otherwise exhaust the memory.
func (m *FindCoordinatorResponse) DecodeFor(src []byte, v Version, keys int) error {
	return m.decode(src, v, 2*keys+1)
}

func (m *FindCoordinatorResponse) decode(src []byte, v Version, maxRows int) error {
	r := reader{src: src, message: "FindCoordinatorResponse", version: v}
	r.startBody(APIKeyFindCoordinator)
	var d FindCoordinatorResponse
	if v >= 1 {
		d.ThrottleMillis = r.int32("ThrottleTimeMs")
	}
	if v < FirstBatched {
		d.Coordinators = make([]Coordinator, 1)
		d.Coordinators[0].decodeSingle(&r, v)
	} else {
		d.Coordinators = decodeCoordinators(&r, maxRows)
	}
	r.tags()
	return decoded(m, d, r.end())
}

func decodeCoordinators(r *reader, maxRows int) []Coordinator {
	start := r.off
	n := r.array("Coordinators", minCoordinator)
	if n > maxRows {
		r.off = start
		r.fail("Coordinators", fmt.Errorf("%w: %d rows, at most %d expected", ErrInvalidLength, n, maxRows))
	}
	if n == 0 || r.err != nil {
		return nil
	}
	rows := make([]Coordinator, n)
	r.enter("Coordinators")
	for i := 0; i < n && r.err == nil; i++ {
		r.at(i)
		rows[i].decodeRow(r)
	}
	r.leave()
	return rows
}

func (row *Coordinator) decodeSingle(r *reader, v Version) {
	row.ErrorCode = ErrorCode(r.int16("ErrorCode"))
	if v >= 1 {
		row.ErrorMessage = r.nullableString("ErrorMessage")
	}
	row.NodeID = r.int32("NodeId")
	row.Host = r.nullableString("Host")
	row.Port = r.int32("Port")
}

func (row *Coordinator) decodeRow(r *reader) {
	row.Key = r.string("Key")
	row.NodeID = r.int32("NodeId")
	row.Host = r.nullableString("Host")
	row.Port = r.int32("Port")
	row.ErrorCode = ErrorCode(r.int16("ErrorCode"))
	row.ErrorMessage = r.nullableString("ErrorMessage")
	r.tags()
}
