package main

import (
	_ "expvar" // /debug/vars shows the tests how often the collector has run
	"math/rand/v2"
	"sync/atomic"
)

// object is 64 bytes of pointers, all of which the garbage collector has to follow.
type object struct{ links [8]*object }

const objectsPerMiB = 1 << 20 / 64

var (
	// liveHeap stands for a large cache. It does not change once the service is ready.
	liveHeap []*object
	// lastGarbage makes the garbage escape to the heap.
	lastGarbage atomic.Pointer[object]
)

func fillHeap(mib int) {
	liveHeap = make([]*object, mib*objectsPerMiB)
	for i := range liveHeap {
		liveHeap[i] = new(object)
	}
	for _, o := range liveHeap {
		o.links[0] = liveHeap[rand.IntN(len(liveHeap))] //nolint:gosec // it is no secret
		o.links[1] = o
	}
}

// makeGarbage allocates an eighth of the live heap, so that every eighth call starts a collection.
func makeGarbage() {
	for range len(liveHeap) / 8 {
		lastGarbage.Store(new(object))
	}
}
