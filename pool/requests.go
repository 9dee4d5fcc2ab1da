package pool

import (
	"sync/atomic"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// RequestCount is how many requests of one API and version were sent.
type RequestCount struct {
	API     kafkawire.APIKey
	Version kafkawire.Version
	Count   int64
}

// These are the dimensions of the requestCounts array. They exceed every API key and version that kafkawire supports.
const (
	maxCountedKey     = 128
	maxCountedVersion = 32
)

// requestCounts counts the requests of all connections, by API and version.
type requestCounts [maxCountedKey][maxCountedVersion]atomic.Int64

func (n *requestCounts) add(key kafkawire.APIKey, v kafkawire.Version, requests int) {
	if key >= 0 && key < maxCountedKey && v >= 0 && v < maxCountedVersion {
		n[key][v].Add(int64(requests))
	}
}

// list returns a count for every API version that kafkawire supports, even if the count is zero.
func (n *requestCounts) list() []RequestCount {
	var rows []RequestCount
	for key := range kafkawire.APIKey(maxCountedKey) {
		spoken := kafkawire.Supported(key)
		for v := spoken.Min; v <= spoken.Max; v++ {
			rows = append(rows, RequestCount{API: key, Version: v, Count: n[key][v].Load()})
		}
	}
	return rows
}
