package resources

import (
	"fmt"
	"runtime"
)

// Room is the memory that a reload may fill. It measures the process, so it counts the node's counters, its
// clients and the configuration in force too, and needs no estimate of what the reload has built so far.
//
// Code that builds something of a size that a file decides asks [Room.Has] for each part, and gives up at the
// first refusal. A nil Room has room for everything. One goroutine uses it.
type Room struct {
	limit Memory
	// most is what the runtime may have in use, without garbage.
	most Memory
	// spare was free at the last measurement, and unmeasured has been allowed since.
	spare, unmeasured Memory
}

const (
	// A reload may always take leastRoom, or one part in leastRoomParts of the limit. Otherwise callers who fill
	// the node with keys or connections could keep its operator from changing a small configuration.
	leastRoom      = 8 << 20
	leastRoomParts = 16

	// Has takes any part to need at least leastPart, and measures once the parts add up to measureEvery.
	leastPart    = 1 << 10
	measureEvery = 64 << 10
)

// ReloadRoom returns the room for a reload that begins now, or nil if the runtime has no memory limit.
func ReloadRoom() *Room {
	if d := division.Load(); d != nil {
		return newRoom(d.limit, d.aim)
	}
	if limit := MemoryLimit(); limit != noLimit {
		return NewRoom(limit)
	}
	return nil
}

// NewRoom returns the room for a reload that begins now, if the runtime may take limit.
func NewRoom(limit Memory) *Room { return newRoom(limit, limit) }

func newRoom(limit, aim Memory) *Room {
	r := &Room{limit: limit, most: aim - garbageBeside(aim)}
	least := max(leastRoom, limit/leastRoomParts)
	if inUse()+least > r.most {
		runtime.GC()
		r.most = max(r.most, inUse()+least)
	}
	return r
}

// Has reports whether n more bytes fit. With 0, it tells whether what exists already does.
func (r *Room) Has(n int64) bool { return r.HasBeside(n, 0) }

// HasBeside is Has for a caller that always keeps spare bytes free.
func (r *Room) HasBeside(n, spare int64) bool {
	if r == nil {
		return true
	}
	r.unmeasured += max(Memory(n), leastPart)
	if r.unmeasured < measureEvery && Memory(spare) <= r.spare {
		return true
	}
	if !r.fits(Memory(n + spare)) {
		r.unmeasured = measureEvery // so the next call measures too
		return false
	}
	r.unmeasured = 0
	r.spare = Memory(spare)
	return true
}

func (r *Room) fits(needed Memory) bool {
	// Garbage is no reason to refuse. It may go a little beyond most, or a reload that just fits
	// would start a collection at every call.
	if inUse()+needed <= r.most+garbageBeside(r.most)/2 {
		return true
	}
	runtime.GC()
	return inUse()+needed <= r.most
}

// Refusal returns the text of the error for files that do not fit.
func (r *Room) Refusal() string {
	return fmt.Sprintf("too large to reload within the memory limit of %d MiB: remove what does not belong in the file, raise the limit, or restart the node", r.limit>>20)
}

// inUse returns what the runtime has in use, with garbage.
func inUse() Memory {
	h := readHeap()
	return h.objects + h.overhead
}
