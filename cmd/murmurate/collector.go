package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// By default the garbage collector lets the heap double between two collections, because
// their work is taken to grow with it. But counters hold no pointers, and cost it nothing:
// a node would take twice their memory for no gain.
const (
	// leastGarbage is the bytes that may always be made between two collections.
	leastGarbage = 8 << 20
	// leastHeap is what the runtime takes the heap for at least.
	leastHeap = 4 << 20
)

// collectorPercent is the GOGC by which garbage grows with what the collector has to look
// through, scanned, rather than with all that is live. Both are bytes.
func collectorPercent(live, scanned uint64) int {
	return int(100 * max(leastGarbage, 2*scanned, live/16) / max(live, leastHeap))
}

// paceCollector sets that after each collection, for as long as the process runs.
var paceCollector = sync.OnceFunc(func() { repace(100) })

func repace(percent int) {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}}
	metrics.Read(samples)
	// Setting it stops the world, so a small change is not worth it.
	if next := collectorPercent(samples[0].Value.Uint64(), samples[1].Value.Uint64()); 10*next < 9*percent || 10*next > 11*percent {
		percent = next
		debug.SetGCPercent(percent)
	}
	runtime.AddCleanup(new(*byte), repace, percent) // of garbage, which the next collection finds
}
