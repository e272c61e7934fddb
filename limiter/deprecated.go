package limiter

import (
	"time"

	"github.com/murmurate/murmurate/internal/limits/tableflush"
)

// Share returns one member's part of a limit divided among n members. For n below 2 it
// returns l itself.
//
// Deprecated: Use [Limit.Part] with k = 1.
func (l *Limit) Share(n int) (share Limit, ok bool) { return l.Part(1, n) }

// CloseChanged atomically closes a partition and reports its final changes like
// [Table.Changed]. It may also report changes of other partitions. It must not be called
// concurrently with Changed or Track.
//
// Deprecated: Use murmurate.Start, which replicates and hands off counters itself.
func (t *Table) CloseChanged(now Instant, partition int, visit func(partition int, state []byte)) {
	t.Flush(now, tableflush.Flush{Visit: visit, Closes: true, Partition: partition})
}

// Rewind sets a windowed counter to w if the counter is in a later window, as happens when
// the clock was ahead. Otherwise it does nothing.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores durable counts itself.
func (t *Table) Rewind(id CounterID, w Window) {
	s := t.shardOf(id.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()

	at := s.slots.find(slotKeyOf(id.Subject, id.Tag), id.Algorithm)
	if at < 0 || !id.Algorithm.Windowed() {
		return
	}
	if e := s.slots.at(at); w.End < e.state.b {
		e.state = state{a: min(max(w.Used, 0), maxSpent), b: w.End}
		s.markDirty(e)
	}
}

// Restore loads a stored window into a table that is not yet in use. It ignores w if w has
// ended, or if the counter has a later window or a higher count in the same one. It returns
// [ErrFull] if there is no room.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores durable counts itself.
func (t *Table) Restore(now Instant, id CounterID, w Window) error {
	now = now.clamp()
	if w.Used <= 0 || w.End <= now.Wall || !id.Algorithm.Windowed() {
		return nil
	}

	s := t.shardOf(id.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()

	e, err := s.findOrAddWindow(now, id)
	if err != nil {
		return err
	}

	current := Window{Used: e.state.a, End: e.state.b}
	sameWindow := w.End == current.End
	isAhead := w.End > current.End || (sameWindow && w.Used > current.Used)
	expires := expiry(now.Mono, time.Duration(w.End-now.Wall))

	switch {
	case current.Used == 0 || isAhead:
		e.state = e.state.withWindow(min(w.Used, maxSpent), w.End)
		e.expires = expires
		s.markDirty(e)
	case sameWindow:
		// If the clock was set back, the window lasts longer than the counter's expiry allows for.
		e.expires = max(e.expires, expires)
	}
	return nil
}
