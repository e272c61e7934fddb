package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"github.com/murmurate/murmurate/internal/resources"
)

// leastHeap is what the runtime takes the heap for at least.
const leastHeap = 4 << 20

// collectorPercent is the GOGC by which garbage grows with what the collector has to look
// through, scanned, rather than with all that is live. Both are bytes.
//
// By default the garbage collector lets the heap double between two collections, because
// their work is taken to grow with it. But counters hold no pointers, and cost it nothing:
// a node would take twice their memory for no gain.
func collectorPercent(live, scanned uint64) int {
	return int(100 * max(resources.LeastGarbage, 2*scanned, live/16) / max(live, leastHeap))
}

// paceCollector sets collectorPercent after each collection, for as long as the process runs.
var paceCollector = sync.OnceFunc(func() {
	percent := 100
	nowAndAfterEachCollection(func() {
		samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}}
		metrics.Read(samples)
		next := collectorPercent(samples[0].Value.Uint64(), samples[1].Value.Uint64())

		// Setting it stops the world, so a small change is not worth it.
		if 10*next < 9*percent || 10*next > 11*percent {
			percent = next
			debug.SetGCPercent(percent)
		}
	})
})

// nowAndAfterEachCollection calls f, never twice at the same time.
func nowAndAfterEachCollection(f func()) {
	f()
	runtime.AddCleanup(new(*byte), nowAndAfterEachCollection, f) // of garbage, which the next collection finds
}
