package resources

import (
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
)

const (
	// programBytes is for what the process has in memory outside the Go runtime, which does not count it
	// towards its limit. That is the program's code and tables, of which all 40 MiB can be resident. The
	// rest is a margin, because the runtime exceeds its limit a little while it collects.
	programBytes = 48 << 20

	// LeastGarbage is the bytes that may always be allocated between two collections.
	LeastGarbage = 8 << 20
)

// Division says how a process that runs only a node uses its memory.
type Division struct {
	// limit is the limit that the runtime had at first, and by which the node sizes itself.
	limit Memory
	// aim is what the runtime may take so that the whole process stays within its bound.
	aim Memory
}

// division is nil unless the program has called Divide.
var division atomic.Pointer[Division]

// Divide is for a program that goes on to lower the runtime's memory limit, to make room for its own code.
// [MemoryLimit] then still returns the present limit. That is also the bound for the resident memory,
// unless isFromContainer says that it is only a part of the container's limit.
// The result is nil if there is no limit.
func Divide(isFromContainer bool) *Division {
	limit := MemoryLimit()
	if limit == noLimit {
		return nil
	}
	bound := limit
	if container := thisHost().container; isFromContainer && container != noLimit {
		bound = container
	}
	d := divide(limit, bound)
	division.Store(d)
	return d
}

func divide(limit, bound Memory) *Division {
	return &Division{limit: limit, aim: min(limit, bound-programBytes)}
}

// RuntimeLimit returns the memory limit that the runtime should have until its next collection.
func (d *Division) RuntimeLimit() int64 { return int64(d.runtimeLimit(readHeap())) }

func (d *Division) runtimeLimit(h heap) Memory {
	// If the node's data alone passes the aim, no collection can meet it. A runtime that tried would
	// collect all the time. So it gets room for some garbage, but never more than the whole limit.
	needed := h.overhead + h.live + garbageBeside(h.live)
	return min(d.limit, max(d.aim, needed))
}

// garbageBeside returns the least garbage for which collecting a heap of that size is worth the CPU time.
func garbageBeside(live Memory) Memory { return max(LeastGarbage, live/16) }

// MemoryLimit returns the Go runtime's memory limit, which GOMEMLIMIT sets, as it was before any [Divide].
// Without a limit it returns math.MaxInt64.
func MemoryLimit() Memory {
	if d := division.Load(); d != nil {
		return d.limit
	}
	return Memory(debug.SetMemoryLimit(-1))
}

// heap is the memory that the runtime cannot give back to the system.
type heap struct {
	// objects includes garbage, and live is what the last collection has found in use.
	objects, live Memory
	// overhead is stacks, the runtime's own tables, and the gaps between objects.
	overhead Memory
}

func readHeap() heap {
	samples := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples)
	sample := func(i int) Memory { return Memory(samples[i].Value.Uint64()) }
	total, released, free, objects, live := sample(0), sample(1), sample(2), sample(3), sample(4)
	return heap{objects: objects, live: live, overhead: total - released - free - objects}
}
