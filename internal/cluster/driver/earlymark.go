package driver

import (
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// A new replica has no copy until its snapshot arrives, which can take many seconds in a large
// handoff. Sending the snapshot for each check would undo the pacing, and overload both nodes. But a
// mark is a counter's total, so the replica can store it before the snapshot. That is an early mark.
// A node without a copy keeps it with the partition's unmerged counters (a stray).

// awaitsSnapshot reports whether a partition's snapshot is deferred, and the receiver can take marks before it.
func (d *Driver) awaitsSnapshot(s *stream, partition int) bool {
	return len(s.deferred) > 0 && d.can(s, canStoreEarly) && slices.ContainsFunc(s.deferred, func(m *ownership.Message) bool {
		p, is := snapshotOf(m)
		return is && p == partition
	})
}

// storeEarly stores a mark although this node has no copy of its term. It reports false if it cannot.
func (d *Driver) storeEarly(it *requestItem) (stored base.Kept, ok bool) {
	p, m, t := it.Partition, it.Mark, d.scopes[ownership.Primary]
	h := &t.partitions[p]
	switch {
	case m == nil || m.Lower || it.Scope != ownership.Primary || d.o.Journal == nil || h.copy.Role == ownership.Owner:
		return nil, false
	case h.copy.Role == ownership.Replica:
		h.markTerm = max(h.markTerm, it.Term)
		return d.storeMark(p, m), true
	case h.stray == nil:
		d.post(ownership.Strayed{Partition: p, Term: it.Term})
		d.run()
	}
	d.catchUp(p)
	if h.stray == nil || t.spare(&t.strays).Restore(d.o.Clock.Now(), m.ID, m.Window) != nil {
		return nil, false
	}
	h.hasStray = true
	return d.o.Journal.Keep(m.ID, m.Window, 0), true
}
