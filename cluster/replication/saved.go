package replication

import (
	"slices"
	"sync/atomic"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Saved is what a checkpoint has of the ordinary counters of one partition.
type Saved struct {
	Partition int
	// State is from a limiter.Table, with times that are relative to At. It is empty if there are no counters.
	State []byte
	At    limiter.Instant
	// Through is the Instant.Wall up to which State has the cluster's counts. It is 0 if that is unknown.
	Through int64
	// Apart is set if State has only the counters that changed while the node was apart from the cluster.
	Apart bool
}

// StateAt returns the state with times that are relative to now. A table cannot do that conversion once
// it has seen a later time than s.At.
func (s *Saved) StateAt(now limiter.Instant) ([]byte, error) {
	scratch := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 1, Partitions: ring.Partitions, Closed: true}) // Deposit ignores the bound
	if err := scratch.Deposit(s.At, s.Partition, s.State); err != nil {
		return nil, err
	}
	return scratch.State(now, s.Partition), nil
}

// savedCounters is the part of the holdings that concerns checkpoints.
//
// Invariants:
//   - offering is set for exactly the partitions that have an offer.
//   - A copy is restored only if it came with an offer, or is empty.
type savedCounters struct {
	// crashed is set if the last run has ended without saving all its counters.
	crashed bool
	// chain is the one that the last run was in.
	chain ownership.Chain
	// offers are the saved counters that their owners have yet to accept or decline.
	offers []*Saved
	// offering needs no lock. Pending usage must wait for an offer, as it does for a stray.
	offering [ring.Partitions]atomic.Bool

	// changed is set if the offers or the role of a partition have changed since the last checkpoint.
	changed bool
	// arrived has room for one signal that counters have come to this node.
	arrived chan struct{}
}

// Recover gives the driver the checkpoint of the last run. It is called before the first Follow.
func (d *Driver) Recover(saved []*Saved, crashed bool) {
	d.update(func() { d.holdings.saved.load(saved, crashed) })
}

func (s *savedCounters) load(saved []*Saved, crashed bool) {
	s.crashed = crashed
	s.setOffers(saved)
}

// settle forgets the given offers.
func (s *savedCounters) settle(settled map[*Saved]bool) {
	if len(settled) > 0 {
		s.setOffers(slices.DeleteFunc(s.offers, func(o *Saved) bool { return settled[o] }))
		s.changed = true
	}
}

func (s *savedCounters) setOffers(offers []*Saved) {
	s.offers = offers
	var offered [ring.Partitions]bool
	for _, o := range offers {
		offered[o.Partition] = true
	}
	for p := range offered {
		s.offering[p].Store(offered[p])
	}
}

// restoreSavedLocked puts the checkpoint into the copies that the stored headers list, so that it applies at
// once if no running node has a better copy. last is the stored configuration, and may be nil.
func (hs *holdings) restoreSavedLocked(last *ownership.Config) {
	now := hs.system.Now()
	t := hs.scopes[ownership.Primary]
	if last != nil {
		hs.saved.chain = last.Chain
	}

	fromCheckpoint := make([]bool, len(t.partitions))
	hs.saved.setOffers(slices.DeleteFunc(hs.saved.offers, func(s *Saved) bool {
		if !s.Apart {
			fromCheckpoint[s.Partition] = true
			hs.restoreCopyLocked(now, s)
			return len(s.State) == 0
		}
		if hs.saved.crashed || !t.partitions[s.Partition].hasStray {
			return false
		}
		// The orderly stop has made a stray of the side's counters. Its merge asks for those that changed.
		state, _ := s.StateAt(now) // a malformed state has no counters
		hs.inheritChangesLocked(&payload{Partition: s.Partition, ChangedApart: state})
		return true
	}))

	for p := range t.partitions {
		l := &hs.lineages[p]
		if hs.saved.crashed || fromCheckpoint[p] {
			l.restored = t.in[p] != nowhere
			l.to = now.Wall
			l.currentAt = l.from
		} else if t.in[p] != nowhere || t.partitions[p].hasStray {
			l.wholeStray = t.partitions[p].hasStray
			l.currentAt = now.Wall
		}
	}
}

// restoreCopyLocked adds s to this node's copy of its partition, if it has one. Counters for which the table
// has no room are left to the offer.
func (hs *holdings) restoreCopyLocked(now limiter.Instant, s *Saved) {
	t := hs.scopes[ownership.Primary]
	isFull := t.owned.Len()/2 > t.owned.Options().MaxKeys // until the recovery, it has the replicas too
	if t.in[s.Partition] == nowhere || isFull {
		return
	}

	// An empty state counts too: an older checkpoint may have what a reset has cleared since.
	if len(s.State) > 0 {
		state, err := s.StateAt(now)
		if err != nil {
			return // the offer reports it
		}
		_ = t.owned.Deposit(now, s.Partition, state) // it comes from a table, so it is valid
		t.owned.Close(s.Partition)
	}
	hs.lineages[s.Partition].from = max(hs.lineages[s.Partition].from, s.Through)
}

// noteOpLocked records an operation in the primary scope, before it changes the partition's header.
func (hs *holdings) noteOpLocked(op ownership.Op, counters *payload) {
	before := hs.scopes[ownership.Primary].partitions[op.Partition].copy
	hs.lineages[op.Partition].follow(hs.system.Now(), op, before, counters)
	hs.saved.changed = true
	if op.Kind == ownership.OpInstall || op.Kind == ownership.OpMerge {
		cluster.Signal(hs.saved.arrived)
	}
}

// importLocked adds what the other scope has of a partition to the stray in t.
func (hs *holdings) importLocked(now limiter.Instant, p int, other, t *tables) {
	if other.fromCheckpoint {
		// The provisional group began with old counts. Only what it has changed may reach the cluster.
		t.addStray(now, p, hs.apartTableLocked().State(now, p))
	} else {
		other.export(now, p, t)
	}
}

// Arrived signals that counters have come to this node from another, whose checkpoint will soon lack them.
func (d *Driver) Arrived() <-chan struct{} { return d.holdings.saved.arrived }

// Unsaved reports whether the node's ordinary counters have changed since the previous call.
func (d *Driver) Unsaved() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.holdings.unsavedLocked()
}

func (hs *holdings) unsavedLocked() bool {
	unsaved := hs.saved.changed
	hs.saved.changed = false
	for _, table := range hs.allTablesLocked() {
		unsaved = table.Unsaved() || unsaved
	}
	return unsaved
}

// Checkpoint returns the node's copy and stray of a partition. The driver's lock is not held while it reads them.
func (d *Driver) Checkpoint(p int) Saved {
	for {
		d.mu.Lock()
		before := d.holdings.whereaboutsLocked(p)
		through := d.holdings.throughLocked(p)
		d.mu.Unlock()

		now := d.system.Now()
		state := before.read(now, p)

		d.mu.Lock()
		moved := d.holdings.whereaboutsLocked(p) != before
		d.mu.Unlock()
		if !moved {
			return Saved{Partition: p, State: state, At: now, Through: through}
		}
	}
}

// whereabouts says which tables have the counters of a partition. Each is nil if there is nothing to save.
type whereabouts struct {
	copy, stray *limiter.Table
	// operations tells whether the counters have left a table and returned to it.
	operations uint64
}

func (hs *holdings) whereaboutsLocked(p int) whereabouts {
	hs.catchUpLocked(p)
	t := hs.scopes[ownership.Primary]
	w := whereabouts{operations: hs.lineages[p].operations}
	if t.in[p] != nowhere && !hs.lineages[p].restored { // a restored copy is saved as its offer
		w.copy = t.copyTable(p)
	}
	if t.partitions[p].hasStray {
		w.stray = t.strays
	}
	return w
}

// read returns the counters as one state, or nil.
func (w whereabouts) read(now limiter.Instant, p int) []byte {
	switch {
	case w.copy == nil && w.stray == nil:
		return nil
	case w.stray == nil:
		return w.copy.Checkpoint(now, p)
	case w.copy == nil:
		return w.stray.Checkpoint(now, p)
	}
	both := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 1, Partitions: ring.Partitions}) // Deposit ignores the bound
	_ = both.Deposit(now, p, w.copy.Checkpoint(now, p))
	_ = both.Deposit(now, p, w.stray.Checkpoint(now, p))
	return both.Checkpoint(now, p)
}

// throughLocked returns Saved.Through for a partition's counters as they are now.
func (hs *holdings) throughLocked(p int) int64 {
	l := &hs.lineages[p]
	header := hs.scopes[ownership.Primary].partitions[p].copy
	r := hs.published.Load()

	// A copy that began empty must not pass for a successor of the checkpoint that a down member may bring.
	awaitsOlderCounts := header.Gap != ownership.Complete && l.from == 0 && l.to != 0
	isCurrent := header.Role != ownership.None && !l.restored && r != nil && r.HasLease(ownership.Primary, hs.now())
	if isCurrent && !awaitsOlderCounts {
		l.currentAt = hs.system.Now().Wall
	}
	return l.currentAt
}

// UnmergedCounters returns the counters that are in no copy or stray, and that the cluster may lack: the offers,
// and what has changed while the node was apart. It also works after Close.
func (d *Driver) UnmergedCounters(yield func(Saved) bool) {
	d.mu.Lock()
	offers := slices.Clone(d.holdings.saved.offers)
	apart := d.holdings.changedApart
	d.mu.Unlock()

	for _, s := range offers {
		if !yield(*s) {
			return
		}
	}
	if apart == nil {
		return
	}
	for p := range d.scale.Partitions {
		now := d.system.Now()
		if !yield(Saved{Partition: p, State: apart.Checkpoint(now, p), At: now, Apart: true}) {
			return
		}
	}
}
