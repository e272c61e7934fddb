package driver

import (
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// A new replica has no copy until its snapshot arrives, which can take many seconds in a large
// handoff. Sending the snapshot for each check would undo the pacing, and overload both nodes. But a
// mark is a counter's total, so the replica can store it before the snapshot. That is an early mark.
// A node without a copy keeps it beside the partition's unmerged counters (a stray).

// earlyMarks are the early marks of a partition that has no copy here. They are reservations, which
// their owner may yet charge, cancel or refund. So they become counts of the stray only if it is
// needed without that owner, and are dropped when its snapshot arrives.
type earlyMarks struct {
	owner ownership.Process
	term  uint64
	marks map[limiter.CounterID]limiter.Window
}

// countEarlyMarks adds a partition's early marks to its stray.
func (t *tables) countEarlyMarks(now limiter.Instant, p int) {
	h := &t.partitions[p]
	if h.early == nil {
		return
	}
	for id, w := range h.early.marks {
		_ = t.strays.Restore(now, id, w) // the mark stays on disk even if the table is full
	}
	h.early = nil
}

// awaitsSnapshot reports whether a partition's snapshot is deferred, and the receiver can take marks before it.
func (d *Driver) awaitsSnapshot(s *stream, partition int) bool {
	return len(s.deferred) > 0 && d.can(s, canStoreEarly) && slices.ContainsFunc(s.deferred, func(m *ownership.Message) bool {
		p, is := snapshotOf(m)
		return is && p == partition
	})
}

// acceptEarly is acceptMark for a node that has no copy of the mark's term. It returns nil if the
// node cannot store the mark.
func (d *Driver) acceptEarly(it *requestItem) *markChange {
	p, m, t := it.Partition, it.Mark, d.scopes[ownership.Primary]
	h := &t.partitions[p]
	switch {
	case m == nil || m.Lower || it.Scope != ownership.Primary || d.o.Journal == nil || h.copy.Role == ownership.Owner:
		return nil
	case h.copy.Role == ownership.Replica:
		h.markTerm = max(h.markTerm, it.Term)
		return d.acceptMark(p, m)
	case h.stray == nil:
		d.post(ownership.Strayed{Partition: p, Term: it.Term})
		d.run()
	}
	d.catchUp(p)
	if h.stray == nil {
		return nil
	}
	t.spare(&t.strays)
	h.hasStray = true
	if h.early == nil || h.early.owner != it.From || h.early.term != it.Term {
		t.countEarlyMarks(d.o.Clock.Now(), p)
		h.early = &earlyMarks{it.From, it.Term, make(map[limiter.CounterID]limiter.Window)}
	}
	if old := h.early.marks[m.ID]; !m.ID.IsCallRecord() && (m.End > old.End || m.End == old.End && m.Used > old.Used) {
		h.early.marks[m.ID] = m.Window
	}
	return m
}
