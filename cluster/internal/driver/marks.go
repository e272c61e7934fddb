package driver

import (
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// A durable call reserves its units before it is decided. The reservation is a mark in the
// journals of the owner and of every replica, so the loss of one disk costs no count.

// keep raises a counter's mark. It returns nil if there is nothing to wait for.
func (o *Owner) keep(id limiter.CounterID, w limiter.Window, count int64) base.Kept {
	return o.changeMark(func() (base.Kept, markChange) {
		return o.journal.Keep(id, w, count), markChange{mark{id, w}, count, false}
	}, id)
}

// lower sets a counter's mark to what read returns.
func (o *Owner) lower(id limiter.CounterID, read func() limiter.Window, count int64) base.Kept {
	return o.changeMark(func() (base.Kept, markChange) {
		return o.journal.Lower(id, read, count), markChange{mark{id, read()}, count, true}
	}, id)
}

// lowerSoon is lower for a refund, which is not worth a write of its own.
func (o *Owner) lowerSoon(id limiter.CounterID, read func() limiter.Window, count int64) {
	o.changeMark(func() (base.Kept, markChange) {
		if o.driver == nil || o.driver.lone() {
			o.journal.LowerSoon(id, read, count)
		} else { // read would be wrong after a handoff
			o.journal.Lower(id, read, count)
		}
		return nil, markChange{mark{id, read()}, count, true}
	}, id)
}

// lone reports whether the node is the only member.
func (d *Driver) lone() bool { return len(d.authority().Config(ownership.Primary).Members) == 1 }

// changeMark writes to the journal and tells the replicas. It does neither if the node is
// no longer the owner: the call then finds that out when it is decided.
func (o *Owner) changeMark(write func() (base.Kept, markChange), id limiter.CounterID) base.Kept {
	d, p := o.driver, ring.Partition(id.Subject.Point())
	if d == nil {
		stored, _ := write()
		return stored
	}
	var writes []base.Kept
	open := d.update(func() {
		if d.machine != nil && d.authority().Role(ownership.Primary, p) == ownership.Owner {
			stored, change := write()
			writes = []base.Kept{stored, d.request(ownership.Primary, p, ownership.Durable, &change)}
		}
	})
	if !open {
		return func(time.Duration) error { return errClosed }
	}
	if writes = slices.DeleteFunc(writes, func(k base.Kept) bool { return k == nil }); len(writes) == 0 {
		return nil
	}
	return func(within time.Duration) error {
		deadline := time.Now().Add(within)
		for _, kept := range writes {
			if err := kept(time.Until(deadline)); err != nil {
				return err
			}
		}
		return nil
	}
}

// storeMark applies an owner's change of a mark at a replica.
func (d *Driver) storeMark(p int, m *markChange) base.Kept {
	h := &d.scopes[ownership.Primary].partitions[p]
	if old := h.marks[m.ID]; m.Lower || old.End != m.End || old.Used < m.Used {
		h.setMark(m.mark)
	}
	switch j := d.o.Journal; {
	case j == nil:
		return nil
	case m.Lower && h.stray == nil:
		return j.Lower(m.ID, m.window, m.Count)
	default:
		return j.Keep(m.ID, m.Window, m.Count)
	}
}

func (m mark) window() limiter.Window { return m.Window }

func (h *holding) setMark(m mark) {
	if h.marks == nil {
		h.marks = make(map[limiter.CounterID]limiter.Window)
	}
	if h.marks[m.ID] = m.Window; m.Used == 0 {
		delete(h.marks, m.ID)
	}
}

// pruneMarks forgets the reservations that a replica's copy shows as charged.
func (t *tables) pruneMarks(p int) {
	maps.DeleteFunc(t.partitions[p].marks, func(id limiter.CounterID, reserved limiter.Window) bool {
		w := t.copyTable(p).Window(id)
		return w.End > reserved.End || w.End == reserved.End && w.Used >= reserved.Used
	})
}

// marksOf lists the durable counters of a partition as table has them. They include the
// reservations of owner, unless that is nil.
func (d *Driver) marksOf(p int, table *limiter.Table, owner *Owner) (marks []mark) {
	if d.o.Journal == nil {
		return nil
	}
	for _, id := range d.o.Journal.In(p) {
		m := mark{id, table.Window(id)}
		if owner != nil {
			m.Window = owner.ledgerOf(id.Subject).reader(table, id)()
		}
		if m.Used > 0 {
			marks = append(marks, m)
		}
	}
	return marks
}

// adopt writes the durable counters that a peer has sent to the journal.
func (d *Driver) adopt(op ownership.Op, counters *payload) {
	t, p := d.scopes[ownership.Primary], op.Partition
	table := t.copyTable(p)
	for _, m := range counters.Durable {
		if journal, ok := d.o.Journal.(history); ok {
			journal.Rewind(m.ID, table)
		}
		if w := table.Window(m.ID); op.Kind != ownership.OpInstall || w.Used > 0 && (w.End != m.End || w.Used > m.Used) {
			m.Window = w
		} else if w != m.Window {
			t.partitions[p].setMark(m)
		}
		if d.o.Journal != nil && m.Used > 0 {
			d.awaitWrite(d.o.Journal.Keep(m.ID, m.Window, 0))
		}
	}
}

// trim lowers the journal's marks of a partition to those of its copy, unless a stray
// may need them.
func (d *Driver) trim(p int) {
	t, j := d.scopes[ownership.Primary], d.o.Journal
	h := &t.partitions[p]
	if j == nil || h.stray != nil {
		return
	}
	var gone []limiter.CounterID
	for _, id := range j.In(p) {
		var w limiter.Window
		switch reserved, ok := h.marks[id]; {
		case h.copy.Role == ownership.None:
		case ok:
			w = reserved
		case h.copy.Role == ownership.Owner && d.owner != nil:
			w = d.owner.ledgerOf(id.Subject).reader(t.copyTable(p), id)()
		default:
			w = t.copyTable(p).Window(id)
		}
		if w.Used > 0 {
			j.Lower(id, mark{id, w}.window, 0)
		} else {
			gone = append(gone, id)
		}
	}
	if len(gone) > 0 {
		j.Forget(gone)
	}
}
