package server

import (
	"fmt"
	"math"
	"runtime/debug"
	"sync/atomic"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/service"
)

// The memory that a call takes, estimated before anything is decoded. Per byte of the
// request: the message, its decoded text, the request to Kafka and the response. Per
// key: the rows in the Finder, in the response and in its JSON. TestMemoryOfLargeCalls
// measures it.
const (
	memoryPerByte = 4
	memoryPerKey  = 512
)

// The memory that an inspection takes in addition. Per explained key: the facts, the sentences, the
// description and their JSON. Per byte of such a key: its copies in the sentences. Per key of a
// page: its row and its JSON. TestCostOfListsAndExplanations measures it.
const (
	memoryPerInspection    = 2 << 20
	memoryPerExplainedKey  = 2560
	memoryPerExplainedByte = 8
	memoryPerListedKey     = 512
	memoryPerPage          = 1 << 20 // the names in a page of keys, instead of memoryPerInspection
)

// memoryOf returns what an inspection needs while it runs, in addition to the bytes of its request.
func memoryOf(req any) int64 {
	if list, ok := req.(*coordsvcv1.ListKeysRequest); ok {
		return memoryPerPage + memoryPerListedKey*int64(service.PageSize(list))
	}
	need := int64(memoryPerInspection)
	_, keys := requestedKeys(req)
	for _, key := range keys {
		need += memoryPerExplainedKey + memoryPerExplainedByte*int64(len(key))
	}
	return need
}

// smallCall is the most memory of a small call. A quarter of the memory is only for
// small calls, so that a few huge calls do not block callers with one key.
const smallCall = 256 << 10

// unlimitedMemory is the limit for all calls if the process has none. It is enough for
// more than a hundred concurrent calls with 10,000 keys.
const unlimitedMemory = 1 << 30

// Memory returns MaxMemory, or what its zero means in this process.
func (c Config) Memory() int64 {
	if c.MaxMemory != 0 {
		return c.MaxMemory
	}
	return chooseMemory(debug.SetMemoryLimit(-1), c.largestCall())
}

// chooseMemory gives calls half of the memory of the process. Their estimates include garbage.
// The other half is for Kafka's responses (service.LimitResponses).
func chooseMemory(processLimit, largestCall int64) int64 {
	if processLimit == math.MaxInt64 {
		return max(unlimitedMemory, minMemory(largestCall))
	}
	return max(processLimit/2, minMemory(largestCall))
}

// minMemory admits the largest call, which may take at most three quarters.
func minMemory(largestCall int64) int64 { return largestCall + largestCall/3 + 1 }

// largestCall returns the memory of a call with the largest size and the most keys.
func (c Config) largestCall() int64 {
	return memoryPerByte*int64(c.MaxMessageBytes) + memoryPerKey*int64(c.MaxKeys)
}

// memory limits the memory of all calls together, of both protocols.
type memory struct{ quota }

// limitFor returns up to which use of all calls a call of this size is admitted.
func (m *memory) limitFor(call int64) int64 {
	if call > smallCall {
		return m.max - m.max/4
	}
	return m.max
}

// reservation is the part of the memory that one call holds. It must be released.
type reservation struct {
	of       *memory
	taken    int64
	manyKeys bool // the request has a list of keys
}

// take adds n bytes to the reservation. If they do not fit, it returns OVERLOADED.
func (r *reservation) take(n int64) error {
	if !r.of.takeWithin(n, r.of.limitFor(r.taken+n)) {
		return r.full("CALL_MEMORY", "the calls in flight have reached their memory limit")
	}
	r.taken += n
	return nil
}

// full returns OVERLOADED.
func (r *reservation) full(cause, what string) error {
	return overloaded(cause, LimitMemory, r.of.max, fmt.Sprintf("%s, %d bytes (setting %s); "+
		"retry in a second%s; if this persists although Kafka responds quickly, add instances or memory", what, r.of.max, LimitMemory, r.orFewerKeys()))
}

func (r *reservation) orFewerKeys() string {
	if r.manyKeys {
		return ", or send fewer keys per call"
	}
	return ""
}

// shrink returns the memory above n bytes.
func (r *reservation) shrink(n int64) {
	r.of.used.Add(n - r.taken)
	r.taken = n
}

func (r *reservation) release() { r.shrink(0) }

// A quota is an amount that calls take and give back.
type quota struct {
	max  int64
	used atomic.Int64
}

// take reports whether n fits.
func (q *quota) take(n int64) bool { return q.takeWithin(n, q.max) }

func (q *quota) takeWithin(n, limit int64) bool {
	for {
		used := q.used.Load()
		if used+n > limit {
			return false
		}
		if q.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}

func (q *quota) give(n int64) { q.used.Add(-n) }
