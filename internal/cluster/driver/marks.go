package driver

import (
	"maps"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// lone reports whether the node is the only member.
func (d *Driver) lone() bool { return d.authority().Config(ownership.Primary).Lone() }

// acceptMark applies an owner's change of a mark at a replica, and returns the change for its journal.
func (d *Driver) acceptMark(p int, m *markChange) *markChange {
	d.catchUp(p)
	t := d.scopes[ownership.Primary]
	if old := t.marks[p][m.ID]; !m.ID.IsCallRecord() && (m.Lower || old.End != m.End || old.Used < m.Used) {
		t.setMark(p, m.mark)
	}
	if t.partitions[p].stray != nil && !m.ID.IsCallRecord() {
		return &markChange{mark: m.mark} // the stray may need the higher count
	}
	return m
}

func (m mark) window() limiter.Window { return m.Window }

func (t *tables) setMark(p int, m mark) {
	if t.marks == nil {
		t.marks = make(map[int]map[limiter.CounterID]limiter.Window)
	}
	if t.marks[p] == nil {
		t.marks[p] = make(map[limiter.CounterID]limiter.Window)
	}
	if t.marks[p][m.ID] = m.Window; m.Used == 0 {
		delete(t.marks[p], m.ID)
	}
}

// pruneMarks forgets the reservations that have expired, or that a replica's copy shows as charged.
func (t *tables) pruneMarks(now limiter.Instant, p int) {
	if len(t.marks[p]) == 0 {
		return
	}
	maps.DeleteFunc(t.marks[p], func(id limiter.CounterID, reserved limiter.Window) bool {
		w := t.copyTable(p).Window(id)
		return reserved.End <= now.Wall || w.End > reserved.End || w.End == reserved.End && w.Used >= reserved.Used
	})
}

// marksOf lists a partition's durable counters with their counts in table. If reserved is set, it
// includes the units that this node has reserved as their owner. It needs the ledger's lock.
func (d *Driver) marksOf(p int, table *limiter.Table, reserved bool) (marks []mark) {
	if d.o.Journal == nil {
		return nil
	}
	l, now := d.ledgers.of(p), d.o.Clock.Now()
	for _, id := range d.o.Journal.In(p) {
		m := mark{id, table.Window(id)}
		if id.IsCallRecord() {
			m.Window = storedRecord(d.o.Journal, id)
		} else if reserved {
			m.Window = l.accounts[id].coveringMark(m.Window, now)
			if a := (*l.advancesOf(p))[id]; a.End >= m.End && a.Used > m.Used {
				m.Window = a.Window
			}
		}
		if m.Used > 0 {
			marks = append(marks, m)
		}
	}
	return marks
}

// persist brings the journal up to date with an operation on the primary tables.
func (d *Driver) persist(op ownership.Op, counters *payload, transferred bool) {
	if op.Kind == ownership.OpInstall {
		d.dropStaleRecords(op, counters)
	}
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
			t.setMark(p, m)
		}
		if d.o.Journal != nil && m.Used > 0 {
			d.awaitWrite(p, d.o.Journal.Keep(m.ID, m.Window, 0))
		}
	}
}

// markOf returns what the journal must have of a counter for the node's copy. It needs the ledger's lock.
func (d *Driver) markOf(p int, id limiter.CounterID) limiter.Window {
	t := d.scopes[ownership.Primary]
	switch h := &t.partitions[p]; {
	case id.IsCallRecord() && h.copy.Role != ownership.None:
		return storedRecord(d.o.Journal, id)
	case t.marks[p][id].Used > 0:
		return t.marks[p][id]
	case t.in[p] == inOwned:
		return d.ledgers.of(p).markOf(t.owned, id, d.o.Clock.Now())
	default:
		return t.copyTable(p).Window(id)
	}
}

// trim lowers the journal's marks of a partition to those of its copy, unless a stray or
// the stored headers may need them. It needs the ledger's lock.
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
