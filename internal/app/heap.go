package app

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
)

const (
	// heapRoom is roughly how many bytes the program may allocate between two garbage collections while its heap is small.
	// By default, Go collects when the heap has doubled. The live heap of coordsvc is only a few MiB, so that would mean
	// hundreds of collections per second under load.
	heapRoom = 16 << 20
	// maxGCPercent caps GOGC at 400. Go lets a small heap grow to a minimum size before it collects: 4 MiB with GOGC=100,
	// and 16 MiB with GOGC=400. Since 16 MiB already equals heapRoom, a higher GOGC would only waste memory.
	maxGCPercent = 100 * heapRoom / (4 << 20)
)

// keepHeapRoom makes garbage collections less frequent while the heap is small. After each collection, it sets the GC
// percentage so that about heapRoom bytes can be allocated before the next one. It continues until the returned function is
// called, and does nothing if GOGC is set. Go still collects earlier if GOMEMLIMIT requires it.
func keepHeapRoom() (stop func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	debug.SetGCPercent(gcPercent(0))
	c := &gcTuner{}
	c.adjustAfterNextGC()
	return func() { c.stopped.Store(true) }
}

// A gcTuner adjusts the GC percentage after each garbage collection (see keepHeapRoom). To learn when a collection has
// run, it sets a finalizer on an unreachable object.
type gcTuner struct{ stopped atomic.Bool }

func (c *gcTuner) adjustAfterNextGC() {
	runtime.SetFinalizer(&struct{ *gcTuner }{c}, func(*struct{ *gcTuner }) {
		if !c.stopped.Load() {
			c.adjust()
			c.adjustAfterNextGC()
		}
	})
}

func (c *gcTuner) adjust() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	if live[0].Value.Kind() == metrics.KindUint64 {
		debug.SetGCPercent(gcPercent(live[0].Value.Uint64()))
	}
}

// gcPercent returns the GC percentage that lets a live heap of the given size grow by heapRoom bytes. The result is
// between Go's default of 100 and maxGCPercent.
func gcPercent(live uint64) int {
	const usual = 100
	return int(min(maxGCPercent, max(usual, heapRoom*100/max(live, 1))))
}
