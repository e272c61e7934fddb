package limiter

import (
	"slices"
)

// In release 0.7, a key's inline limits without a name shared a counter if their algorithm and period were the
// same. Each rate now has its own, which begins as a copy of the shared one. So an upgrade loses no count.
// Nothing charges a shared counter once no node runs 0.7, so it expires like any other.

// unnamed is policy.InlineName.
const unnamed = "inline"

// unnamedGroup is the Group of the charges of those limits.
var unnamedGroup = Group(unnamed)

// sharedTag returns the tag that release 0.7 gave to c's counter.
func (c *Charge) sharedTag() uint64 {
	l := *c.Limit
	l.Counter = unnamed
	return l.Tag()
}

// findShared returns the cell of the shared counter that precedes c's own, or -1.
func (s *shard) findShared(subject Subject, c *Charge) int {
	return s.cells.find(cellKeyOf(subject, c.sharedTag()), c.Limit.Algorithm)
}

// withSharedCounts lets call, whose limits have no name, meet the counts of release 0.7. It returns
// the call to run.
func (s *shard) withSharedCounts(now Instant, call *Call) *Call {
	for i := range call.Charges {
		c := &call.Charges[i]
		switch {
		case call.Op == Reset:
			// Otherwise the next call would copy the count again.
			if at := s.findShared(call.Subject, c); at >= 0 {
				s.markDirty(s.cells.at(at)) // so that the replicas remove it too
				s.changes.addList(s.cells.at(at).counter())
				s.remove(at)
			}
		case s.find(call.Subject, c) >= 0:
		case call.Op != Peek:
			s.copyShared(now, call, c)
		case s.findShared(call.Subject, c) >= 0:
			// A peek makes no copy, because that would miss what nodes of release 0.7 charge afterwards.
			peek := *call
			peek.Charges = slices.Clone(call.Charges)
			peek.Charges[i].Tag = c.sharedTag()
			call = &peek
		}
	}
	return call
}

// copyShared creates c's counter, which must not exist, as a copy of the shared one. It reports whether there is one.
func (s *shard) copyShared(now Instant, call *Call, c *Charge) bool {
	at := s.findShared(call.Subject, c)
	if at < 0 || s.cells.at(at).expires.passed(now.Mono) {
		return false
	}
	shared := *s.cells.at(at)

	// The log is copied through another slab, because the shard's may move as it grows.
	var logs logSlab
	if shared.algorithm() == SlidingLog {
		shared.state = s.logs.copyTo(loadLog(shared.state), &logs).state()
	}

	s.rebuildIfFull(now)
	s.budget.add(1) // like a counter that arrives from another node, it is never refused
	e := s.cells.at(s.insertCounter(call, c))
	e.state = shared.state
	e.expires = shared.expires
	e.pace = shared.pace
	e.flags |= shared.flags & (lowered | raised)
	s.markDirty(e)
	if e.algorithm() == SlidingLog {
		s.adoptLog(e, &logs)
	}
	return true
}
