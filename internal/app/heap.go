package app

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
)

const (
	// heapRoom is the minimum allocation between two garbage collections, in bytes. Go collects
	// when the heap has doubled. The live heap of coordsvc is a few MiB, so Go would collect
	// hundreds of times per second under load.
	heapRoom = 16 << 20
	// mostGCPercent raises Go's minimum heap, 4 MiB at 100 percent, to heapRoom.
	mostGCPercent = 100 * heapRoom / (4 << 20)
)

// keepHeapRoom adapts the garbage collection until the caller calls stop, unless GOGC is set.
// Go still collects earlier if GOMEMLIMIT requires it.
func keepHeapRoom() (stop func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	debug.SetGCPercent(gcPercent(0))
	c := &collections{}
	c.follow()
	return func() { c.stopped.Store(true) }
}

// collections adapts the percentage after each collection. A finalizer runs then.
type collections struct{ stopped atomic.Bool }

func (c *collections) follow() {
	runtime.SetFinalizer(&struct{ *collections }{c}, func(*struct{ *collections }) {
		if !c.stopped.Load() {
			c.adjust()
			c.follow()
		}
	})
}

func (c *collections) adjust() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	if live[0].Value.Kind() == metrics.KindUint64 {
		debug.SetGCPercent(gcPercent(live[0].Value.Uint64()))
	}
}

// gcPercent returns the growth of the live heap, in percent, at which Go collects.
func gcPercent(live uint64) int {
	const usual = 100
	return int(min(mostGCPercent, max(usual, heapRoom*100/max(live, 1))))
}
