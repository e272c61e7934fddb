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

// reserve is a mark that an owner has sent ahead of need. Calls below it send none.
type reserve struct {
	limiter.Window
	*confirmation
}

const (
	// A reserve is a limit's count divided by reserveDivisor, as in the journal.
	reserveDivisor = 1000
	// maxReserves bounds the reserves of one partition.
	maxReserves = 256
)

// keep raises a counter's mark. It returns nil if there is nothing to wait for.
func (o *Owner) keep(id limiter.CounterID, w limiter.Window, count int64) base.Kept {
	return o.changeMark(id, func() base.Kept { return o.journal.Keep(id, w, count) }, func(d *Driver, p int, h *holding) *confirmation {
		if r, ok := h.reserves[id]; ok && r.End == w.End && r.Used >= w.Used && !r.failed {
			return r.confirmation
		}
		ahead := limiter.Window{Used: w.Used + max(count/reserveDivisor-1, 0), End: w.End}
		c := d.request(ownership.Primary, p, ownership.Durable, &markChange{mark: mark{id, ahead}})
		if c != nil && ahead != w {
			if h.reserves == nil || len(h.reserves) == maxReserves {
				h.reserves = make(map[limiter.CounterID]reserve)
			}
			h.reserves[id] = reserve{ahead, c}
		}
		return c
	})
}

// lower sets a counter's mark to what read returns.
func (o *Owner) lower(id limiter.CounterID, read func() limiter.Window, count int64) base.Kept {
	return o.changeMark(id, func() base.Kept { return o.journal.Lower(id, read, count) }, lowerReplicas(id, read))
}

// lowerSoon is lower for a refund, which is not worth a write of its own.
func (o *Owner) lowerSoon(id limiter.CounterID, read func() limiter.Window, count int64) {
	o.changeMark(id, func() base.Kept {
		if o.driver == nil || o.driver.lone() {
			o.journal.LowerSoon(id, read, count)
			return nil
		}
		return o.journal.Lower(id, read, count) // read would be wrong after a handoff
	}, lowerReplicas(id, read))
}

func lowerReplicas(id limiter.CounterID, read func() limiter.Window) func(*Driver, int, *holding) *confirmation {
	return func(d *Driver, p int, h *holding) *confirmation {
		delete(h.reserves, id)
		d.flush(ownership.Primary) // their copies must have the reset or refund too
		return d.request(ownership.Primary, p, ownership.Durable, &markChange{mark{id, read()}, true})
	}
}

// lone reports whether the node is the only member.
func (d *Driver) lone() bool { return d.authority().Config(ownership.Primary).Lone() }

// changeMark writes to the journal and tells the replicas. It does neither if the node is
// no longer the owner: the call then finds that out when it is decided.
func (o *Owner) changeMark(id limiter.CounterID, write func() base.Kept, tell func(*Driver, int, *holding) *confirmation) base.Kept {
	d, p := o.driver, ring.Partition(id.Subject.Point())
	if d == nil {
		return write()
	}
	var stored, confirmed base.Kept
	open := d.update(func() {
		if d.machine != nil && d.authority().Role(ownership.Primary, p) == ownership.Owner {
			d.catchUp(p)
			stored, confirmed = write(), tell(d, p, &d.scopes[ownership.Primary].partitions[p]).kept()
		}
	})
	if !open {
		return func(time.Duration) error { return errClosed }
	}
	return all(stored, confirmed)
}

// all returns a function that waits for those that are not nil, or nil if all are.
func all(writes ...base.Kept) base.Kept {
	if writes = slices.DeleteFunc(writes, func(k base.Kept) bool { return k == nil }); len(writes) == 0 {
		return nil
	}
	return func(within time.Duration) error { return waitAll(writes, time.Now().Add(within)) }
}

// storeMark applies an owner's change of a mark at a replica.
func (d *Driver) storeMark(p int, m *markChange) base.Kept {
	d.catchUp(p)
	h := &d.scopes[ownership.Primary].partitions[p]
	if old := h.marks[m.ID]; !m.ID.IsCallRecord() && (m.Lower || old.End != m.End || old.Used < m.Used) {
		h.setMark(m.mark)
	}
	switch j := d.o.Journal; {
	case j == nil:
		return nil
	case m.Lower && h.stray == nil:
		return j.Lower(m.ID, m.window, 0)
	default:
		return j.Keep(m.ID, m.Window, 0)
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

// pruneMarks forgets the reservations that have expired, or that a replica's copy shows as charged.
func (t *tables) pruneMarks(now limiter.Instant, p int) {
	maps.DeleteFunc(t.partitions[p].marks, func(id limiter.CounterID, reserved limiter.Window) bool {
		w := t.copyTable(p).Window(id)
		return reserved.End <= now.Wall || w.End > reserved.End || w.End == reserved.End && w.Used >= reserved.Used
	})
}

// marksOf lists the durable counters of a partition as table has them, and if asked with
// the reservations of this node as their owner.
func (d *Driver) marksOf(p int, table *limiter.Table, reserved bool) (marks []mark) {
	if d.o.Journal == nil {
		return nil
	}
	for _, id := range d.o.Journal.In(p) {
		m := mark{id, table.Window(id)}
		if id.IsCallRecord() {
			m.Window = storedRecord(d.o.Journal, id)
		} else if reserved {
			m.Window = d.reservedOf(table, id)
			if r := d.scopes[ownership.Primary].partitions[p].reserves[id]; r.End >= m.End && r.Used > m.Used {
				m.Window = r.Window
			}
		}
		if m.Used > 0 {
			marks = append(marks, m)
		}
	}
	return marks
}

// reservedOf returns a counter of table with the units that waiting calls have reserved.
func (d *Driver) reservedOf(table *limiter.Table, id limiter.CounterID) limiter.Window {
	if d.owner == nil {
		return table.Window(id)
	}
	return d.owner.ledgerOf(id.Subject).reader(table, id)()
}

// persist brings the journal up to date with an operation on the primary tables.
func (d *Driver) persist(op ownership.Op, counters *payload, transferred bool) {
	if counters != nil {
		d.adopt(op, counters)
	}
	if op.Kind == ownership.OpInstall || transferred {
		d.trim(op.Partition)
	}
}

// adopt writes the durable counters that a peer has sent to the journal.
func (d *Driver) adopt(op ownership.Op, counters *payload) {
	t, p := d.scopes[ownership.Primary], op.Partition
	table := t.copyTable(p)
	for _, m := range counters.Durable {
		if m.ID.IsCallRecord() {
			if d.o.Journal != nil && m.End >= storedRecord(d.o.Journal, m.ID).End {
				d.awaitWrite(p, d.o.Journal.Keep(m.ID, m.Window, 0))
			}
			continue
		}
		if journal, ok := d.o.Journal.(history); ok {
			journal.Rewind(m.ID, table)
		}
		if w := table.Window(m.ID); op.Kind != ownership.OpInstall || w.Used > 0 && (w.End != m.End || w.Used > m.Used) {
			m.Window = w
		} else if w != m.Window {
			t.partitions[p].setMark(m)
		}
		if d.o.Journal != nil && m.Used > 0 {
			d.awaitWrite(p, d.o.Journal.Keep(m.ID, m.Window, 0))
		}
	}
}

// markOf returns what the journal must have of a counter for the node's copy.
func (d *Driver) markOf(p int, id limiter.CounterID) limiter.Window {
	t := d.scopes[ownership.Primary]
	switch h := &t.partitions[p]; {
	case id.IsCallRecord() && h.copy.Role != ownership.None:
		return storedRecord(d.o.Journal, id)
	case h.marks[id].Used > 0:
		return h.marks[id]
	case h.in == inOwned:
		return d.reservedOf(t.owned, id)
	default:
		return t.copyTable(p).Window(id)
	}
}

// trim lowers the journal's marks of a partition to those of its copy, unless a stray or
// the stored headers may need them.
func (d *Driver) trim(p int) {
	h, j := &d.scopes[ownership.Primary].partitions[p], d.o.Journal
	if j == nil || h.stray != nil || h.hasStray || d.dropping[p] > 0 {
		return
	}
	var gone []limiter.CounterID
	for _, id := range j.In(p) {
		if w := d.markOf(p, id); w.Used > 0 {
			j.Lower(id, mark{id, w}.window, 0)
		} else {
			gone = append(gone, id)
		}
	}
	if len(gone) > 0 {
		j.Forget(gone)
	}
}
