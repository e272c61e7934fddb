package replica

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/limiter"
)

// serial identifies one override, from when it is set until it is replaced, removed or expires. A process
// numbers its overrides consecutively, so those that have ended form a few ranges.
type serial struct {
	process uint64
	number  uint32
}

// issueSerial returns the serial number for an override that is set on this node.
func (r *Replica) issueSerial() serial {
	r.issued++
	// A process that uses up its numbers goes on as if it were another.
	return serial{process: r.config.Process + r.issued>>32, number: uint32(r.issued)}
}

// noteIssued keeps this process from issuing a serial number again. A virtual machine that is set back to a
// snapshot has forgotten the numbers that it issued since, and hears of them from its peers.
func (r *Replica) noteIssued(s serial) {
	if s.process == r.config.Process {
		r.issued = max(r.issued, uint64(s.number))
	}
}

// derivedSerial stands in for the serial number of an override that lacks one. Every node derives the same.
func derivedSerial(subject limiter.Subject, v version) serial {
	b := binary.BigEndian.AppendUint64(appendSubject(nil, subject), v.counter)
	return serial{process: xxhash.Sum64(append(b, v.node...))}
}

// serialRange says that the overrides first to last of a process have ended.
type serialRange struct {
	process     uint64
	first, last uint32
	// counter is the highest version counter among those overrides and the updates that ended them.
	counter uint64
	// change is the range's number in the change log.
	change uint64
}

func rangeOf(s serial, counter uint64) serialRange {
	return serialRange{process: s.process, first: s.number, last: s.number, counter: counter}
}

// start identifies the range within a set.
func (s *serialRange) start() serial { return serial{s.process, s.first} }

// endedSet has the serial numbers of the overrides that are known to have ended.
type endedSet struct {
	// byProcess has each process's ranges in ascending order. They neither overlap nor touch.
	byProcess map[uint64][]serialRange
	count     int
	// newest is the highest counter of any range.
	newest uint64
	// forgotten is the highest counter of a range that was deleted to make room.
	forgotten uint64
}

// find returns the range that contains s, or nil. It is valid until the set changes.
func (e *endedSet) find(s serial) *serialRange {
	ranges := e.byProcess[s.process]
	i := sort.Search(len(ranges), func(i int) bool { return ranges[i].last >= s.number })
	if i == len(ranges) || ranges[i].first > s.number {
		return nil
	}
	return &ranges[i]
}

// covers reports whether adding s would change nothing.
func (e *endedSet) covers(s serialRange) bool {
	known := e.find(s.start())
	return known != nil && known.last >= s.last && known.counter >= s.counter
}

// add joins s with the ranges that it overlaps or touches. It returns the result, which is valid until the set
// changes, and the starts of the ranges that it replaces.
func (e *endedSet) add(s serialRange) (joined *serialRange, replaced []serial) {
	ranges := e.byProcess[s.process]
	from := sort.Search(len(ranges), func(i int) bool { return int64(ranges[i].last)+1 >= int64(s.first) })
	to := sort.Search(len(ranges), func(i int) bool { return int64(ranges[i].first)-1 > int64(s.last) })
	for _, neighbor := range ranges[from:to] {
		s.first = min(s.first, neighbor.first)
		s.last = max(s.last, neighbor.last)
		s.counter = max(s.counter, neighbor.counter)
		replaced = append(replaced, neighbor.start())
	}

	ranges = slices.Replace(ranges, from, to, s)
	e.byProcess[s.process] = ranges
	e.count += 1 - len(replaced)
	e.newest = max(e.newest, s.counter)
	return &ranges[from], replaced
}

// forgetOldest deletes the ranges with the lowest counters until keep remain, and returns their starts.
func (e *endedSet) forgetOldest(keep int) (deleted []serial) {
	all := make([]serialRange, 0, e.count)
	for _, ranges := range e.byProcess {
		all = append(all, ranges...)
	}
	slices.SortFunc(all, func(a, b serialRange) int {
		return cmp.Or(cmp.Compare(a.counter, b.counter), cmp.Compare(a.process, b.process), cmp.Compare(a.first, b.first))
	})

	oldest, kept := all[:len(all)-keep], all[len(all)-keep:]
	for _, s := range oldest {
		deleted = append(deleted, s.start())
		e.forgotten = max(e.forgotten, s.counter)
	}
	clear(e.byProcess)
	e.count = 0
	for _, s := range kept {
		e.add(s)
	}
	return deleted
}
