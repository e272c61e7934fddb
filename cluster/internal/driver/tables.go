package driver

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/internal/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// tables are the counters of one scope. Only a partition that the node owns is open in
// owned, or one that it owned when it lost its lease.
type tables struct {
	owned *limiter.Table
	// replicas and strays are made when they are first needed.
	replicas, strays *limiter.Table
	tracking         bool
	partitions       [ring.Partitions]holding
	// promoted lists partitions that the node owns and may not have opened yet. A failover
	// promotes many at once, and moving them all would hold up the heartbeats.
	promoted []int
}

// holding is what a node has of one partition.
type holding struct {
	copy    ownership.Copy
	stray   *ownership.Stray
	inOwned bool // whether the copy is in tables.owned rather than tables.replicas
	// marks are a replica's durable reservations that its copy does not show yet.
	marks map[limiter.CounterID]limiter.Window
}

// tables returns those of a scope, which it makes if necessary.
func (d *Driver) tables(s ownership.Scope) *tables {
	if d.scopes[s] == nil {
		d.scopes[s] = &tables{owned: limiter.NewTable(d.o.Table.Options()), tracking: true}
	}
	return d.scopes[s]
}

func (t *tables) spare(table **limiter.Table) *limiter.Table {
	if *table == nil {
		*table = limiter.NewTable(limiter.TableOptions{MaxKeys: t.owned.Options().MaxKeys, Partitions: ring.Partitions, Closed: true})
	}
	return *table
}

// copyTable returns the table that has the copy of a partition.
func (t *tables) copyTable(p int) *limiter.Table {
	if t.partitions[p].inOwned {
		return t.owned
	}
	return t.spare(&t.replicas)
}

func (t *tables) track(on bool) {
	if on != t.tracking {
		t.tracking = on
		t.owned.Track(on)
	}
}

// restore sorts the counters of the last run, which are in owned, by their stored headers.
// Those without a header become strays. It returns all strays.
func (t *tables) restore(now limiter.Instant, stored *storedState, remains []int) (strays []ownership.Stray) {
	for _, c := range stored.Copies {
		t.partitions[c.Partition] = holding{copy: c, inOwned: true}
	}
	for i, s := range stored.Strays {
		t.partitions[s.Partition].stray = &stored.Strays[i]
	}
	for _, p := range remains {
		if p >= 0 && p < ring.Partitions && t.partitions[p].stray == nil && !t.partitions[p].inOwned {
			t.partitions[p].stray = &ownership.Stray{Partition: p, Foreign: true}
		}
	}
	for p := range t.partitions {
		h := &t.partitions[p]
		if h.stray == nil {
			continue
		}
		strays = append(strays, *h.stray)
		if h.inOwned {
			t.addStray(now, p, t.owned.State(now, p))
		} else {
			t.addStray(now, p, t.owned.Withdraw(now, p))
		}
	}
	return strays
}

// The states that these methods move come from a table, so the next one accepts them.

func (t *tables) addStray(now limiter.Instant, p int, state []byte) {
	_ = t.spare(&t.strays).Deposit(now, p, state)
}

// strayState returns a partition's stray.
func (t *tables) strayState(now limiter.Instant, p int) []byte {
	return t.spare(&t.strays).State(now, p)
}

// applyMarks adds a replica's reservations to its copy. The owner may have charged them.
func (t *tables) applyMarks(now limiter.Instant, p int) {
	h := &t.partitions[p]
	for id, w := range h.marks {
		_ = t.copyTable(p).Restore(now, id, w) // the mark stays on disk even if the table is full
	}
	h.marks = nil
}

// open has the table decide a partition that the node owns.
func (t *tables) open(now limiter.Instant, p int) {
	if t.owned.Has(p) {
		return
	}
	t.applyMarks(now, p)
	if h := &t.partitions[p]; !h.inOwned {
		_ = t.owned.Deposit(now, p, t.copyTable(p).Withdraw(now, p))
		h.inOwned = true
	}
	t.owned.Open(p)
}

// withdraw removes the copy of a partition and returns it.
func (t *tables) withdraw(now limiter.Instant, p int) []byte {
	state := t.copyTable(p).Withdraw(now, p)
	t.partitions[p].inOwned, t.partitions[p].marks = false, nil
	return state
}

// replicate updates a replica with changes, or replaces it with a whole state.
func (t *tables) replicate(now limiter.Instant, p int, state []byte) error {
	if t.partitions[p].inOwned {
		_ = t.spare(&t.replicas).Update(now, p, t.owned.Withdraw(now, p))
		t.partitions[p].inOwned = false
	}
	return t.spare(&t.replicas).Update(now, p, state)
}

// apply carries out an operation of the machine. attached came with the event, or is nil.
func (d *Driver) apply(op ownership.Op, attached *payload) {
	now, t, p := d.o.Clock.Now(), d.tables(op.Scope), op.Partition
	h := &t.partitions[p]
	if attached != nil && attached.Partition != p {
		attached = nil
	}
	var err error
	switch op.Kind {
	case ownership.OpOpen:
		if h.inOwned = true; h.stray != nil {
			err = t.owned.Deposit(now, p, t.strayState(now, p))
		}
		t.owned.Open(p)
	case ownership.OpInstall:
		h.marks = nil
		err = t.replicate(now, p, attached.State)
	case ownership.OpMerge:
		t.open(now, p)
		err = t.owned.Deposit(now, p, attached.State)
	case ownership.OpLabel:
		err = d.relabel(now, op, attached)
	case ownership.OpDrop:
		t.withdraw(now, p)
	case ownership.OpDemote:
		t.applyMarks(now, p)
		t.addStray(now, p, t.withdraw(now, p))
		h.stray = &op.Stray
	case ownership.OpDiscard:
		t.spare(&t.strays).Withdraw(now, p)
		h.stray = nil
	case ownership.OpImport:
		d.scopes[1-op.Scope].export(now, p, t)
		h.stray = &op.Stray
	}
	if err != nil {
		d.log.Error("cannot read the counters that a peer has sent", "partition", p, "error", err)
	}
	before := h.copy.Role
	h.copy = op.Copy
	d.progressAt = ownership.Time(now.Mono)
	if op.Scope == ownership.Primary {
		d.persist(op, before, attached)
	}
}

// export adds the copy and the stray of a partition to another scope's stray.
func (t *tables) export(now limiter.Instant, p int, to *tables) {
	h := &t.partitions[p]
	if h.copy.Role != ownership.None {
		to.addStray(now, p, t.copyTable(p).State(now, p))
	}
	if h.stray != nil {
		to.addStray(now, p, t.strayState(now, p))
	}
}

// relabel follows a change of role: a handoff in either direction, or a failover.
func (d *Driver) relabel(now limiter.Instant, op ownership.Op, attached *payload) error {
	t, p := d.tables(op.Scope), op.Partition
	switch h := &t.partitions[p]; {
	case op.Copy.Role == ownership.Replica:
		t.applyMarks(now, p)
		return t.replicate(now, p, t.withdraw(now, p))
	case h.copy.Role == ownership.Replica && attached != nil:
		// The handoff has the final counters. Calls that had only reserved units are
		// redirected here, and reserve them again.
		old := t.withdraw(now, p)
		h.inOwned = true
		if err := t.owned.Deposit(now, p, attached.State); err != nil {
			_ = t.owned.Deposit(now, p, old)
			return err
		}
	case !t.owned.Has(p):
		t.promoted = append(t.promoted, p)
	}
	return nil
}

// openBudget is about how many counters one update moves to open promoted partitions.
const openBudget = 4096

// openSome opens promoted partitions, and leaves the rest to the background goroutine.
func (d *Driver) openSome() {
	for scope, t := range d.scopes {
		if t == nil || len(t.promoted) == 0 {
			continue
		}
		r, now, limit := d.authority(), d.o.Clock.Now(), t.owned.Len()+openBudget
		for len(t.promoted) > 0 && t.owned.Len() < limit {
			if p := t.promoted[0]; r.Role(ownership.Scope(scope), p) == ownership.Owner {
				t.open(now, p)
			}
			t.promoted = t.promoted[1:]
		}
		if len(t.promoted) > 0 {
			d.choresSoon()
		}
	}
}

// attachment returns the counters for a Transfer or a Merge. A Snapshot's are read later.
func (d *Driver) attachment(m *ownership.Message) *payload {
	t := d.tables(m.Scope)
	switch b := m.Body.(type) {
	case ownership.Transfer:
		d.handedOff++
		return d.read(m.Scope, b.Partition, t.copyTable(b.Partition), nil)
	case ownership.Merge:
		return d.read(m.Scope, b.Partition, t.spare(&t.strays), nil)
	}
	return nil
}

// snapshot returns the counters of a partition that the node owns, with their reservations.
func (d *Driver) snapshot(s ownership.Scope, p int) *payload {
	t := d.tables(s)
	t.open(d.o.Clock.Now(), p)
	return d.read(s, p, t.owned, d.owner)
}

// read returns a partition of table. Its marks include the reservations of owner, unless that is nil.
func (d *Driver) read(s ownership.Scope, p int, table *limiter.Table, owner *Owner) *payload {
	counters := &payload{Partition: p, State: table.State(d.o.Clock.Now(), p)}
	if s == ownership.Primary {
		counters.Durable = d.marksOf(p, table, owner)
	}
	return counters
}

// gather moves the counters that no other node may have into the primary table, from
// which the data directory saves them.
func (d *Driver) gather() {
	if d.o.Journal == nil {
		return
	}
	now, primary := d.o.Clock.Now(), d.scopes[ownership.Primary]
	r := d.authority()
	for p := range primary.partitions {
		h := &primary.partitions[p]
		if provisional := d.scopes[ownership.Provisional]; provisional != nil {
			provisional.export(now, p, primary)
		} else if h.stray == nil && !slices.Contains(primary.promoted, p) {
			continue
		}
		if h.copy.Role == ownership.Owner {
			primary.open(now, p)
		}
		_ = primary.owned.Deposit(now, p, primary.strayState(now, p))
		if r.Role(ownership.Primary, p) != ownership.Owner {
			primary.owned.Close(p)
		}
	}
}
