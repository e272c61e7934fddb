package limiter

import (
	"errors"
	"time"
)

// WindowCount is the usage of one windowed counter.
type WindowCount struct {
	ID CounterID
	Window
}

// Untagged returns an equivalent ID with the tag folded into the subject and a Tag of 0. A
// table stores counters in this form, and cannot recover the original tag.
func (id CounterID) Untagged() CounterID {
	key := cellKeyOf(id.Subject, id.Tag)
	return CounterID{Subject: Subject{Hi: key.hi, Lo: key.lo}, Algorithm: id.Algorithm}
}

// Quotas lists the [Quota] counters of a partition that are in use at now, by their
// [CounterID.Untagged] IDs. The error is [ErrElsewhere] if the partition is closed.
func (t *Table) Quotas(now Instant, partition int) ([]WindowCount, error) {
	if !t.partitions.exists(partition) {
		return nil, ErrElsewhere
	}

	s := t.shard(uint(partition))
	s.mu.Lock()
	defer s.mu.Unlock()

	if !t.partitions.isOpen(uint(partition)) {
		return nil, ErrElsewhere
	}

	var counts []WindowCount
	for i := range s.cells.len() {
		if !s.cells.full(i) {
			continue
		}
		e := s.cells.at(i)
		if e.algorithm() != Quota || t.partitions.of(e.id.lo) != uint(partition) {
			continue
		}

		w := windowStateOf(e.state).public()
		if w.Used > 0 && w.End > now.Wall {
			id := CounterID{Subject: Subject{Hi: e.id.hi, Lo: e.id.lo}, Algorithm: Quota}
			counts = append(counts, WindowCount{ID: id, Window: w})
		}
	}
	return counts, nil
}

// Raise sets a windowed counter to w, unless w has ended or the counter has used at least
// as much in an open window. It reports whether the counter changed. Its errors are
// [ErrElsewhere] and [ErrFull].
func (t *Table) Raise(now Instant, id CounterID, w Window) (raised bool, err error) {
	now = now.clamp()
	if w.Used <= 0 || w.End <= now.Wall || !id.Algorithm.Windowed() {
		return false, nil
	}

	w = Window{Used: min(w.Used, maxSpent), End: min(w.End, maxClock)}
	raised, err = t.raise(now, id, w)
	if errors.Is(err, ErrFull) && t.reclaim(now) {
		return t.raise(now, id, w)
	}
	return raised, err
}

// raise makes one attempt at Raise, without sweeping a full table.
func (t *Table) raise(now Instant, id CounterID, w Window) (bool, error) {
	s := t.shardOf(id.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()

	if !t.partitions.isOpen(t.partitions.of(id.Subject.Lo)) {
		return false, ErrElsewhere
	}
	e, err := s.findOrAddWindow(now, id)
	if err != nil {
		return false, err
	}

	current := windowStateOf(e.state).public()
	if current.End > now.Wall && current.Used >= w.Used {
		return false, nil
	}

	e.state = windowState{used: w.Used, end: w.End}.state()
	e.expires = expiry(now.Mono, time.Duration(w.End-now.Wall))
	s.markDirty(e)
	return true, nil
}
