package replication

import (
	"slices"
	"sync/atomic"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// holdings are all counters that a node has, in both scopes. They know nothing of the network or the disk.
//
// Invariants, at the end of each update of a Driver that has a machine:
//   - The provisional scope has tables exactly if it has a configuration.
//   - The published routing refers to each scope's current table.
//   - backlog.imported is 0 if the backlog is empty.
type holdings struct {
	*env

	scopes [2]*tables // by ownership.Scope; the provisional one is usually nil
	// changedApart is nil while it would be empty; see apartTableLocked.
	changedApart *limiter.Table
	backlog      backlog
	// received counts the partitions that were handed to this process.
	received uint64

	// loweredIn has, by partition, the latest primary term in which a counter may have been lowered.
	// Checks read it without the lock.
	loweredIn []atomic.Uint64
	// lineages has an entry for each partition.
	lineages []lineage
	saved    savedCounters
}

func newHoldings(e *env) *holdings {
	n := e.scale.Partitions
	return &holdings{
		env:       e,
		scopes:    [2]*tables{ownership.Primary: newTables(n, e.o.Table, e.o.Replicas)},
		backlog:   backlog{work: make([][]func(limiter.Instant), n)},
		loweredIn: make([]atomic.Uint64, n),
		lineages:  make([]lineage, n),
		saved:     savedCounters{arrived: make(chan struct{}, 1)},
	}
}

// tablesLocked returns a scope's tables, creating them if necessary.
func (hs *holdings) tablesLocked(s ownership.Scope) *tables {
	if hs.scopes[s] == nil {
		hs.scopes[s] = newTables(hs.scale.Partitions, limiter.NewTable(hs.o.Table.Options()), nil)
	}
	return hs.scopes[s]
}

// routingLocked returns the routing for an authority. It makes the provisional tables if that has a
// provisional configuration, and drops them otherwise.
func (hs *holdings) routingLocked(a *ownership.Authority) *routing {
	r := &routing{Authority: a}
	r.owned[ownership.Primary] = hs.o.Table
	if r.Config(ownership.Provisional) != nil {
		r.owned[ownership.Provisional] = hs.tablesLocked(ownership.Provisional).owned
	} else {
		hs.scopes[ownership.Provisional] = nil
	}
	return r
}

// updateTrackingLocked turns the recording of changes on or off in each scope, as its configuration requires.
func (hs *holdings) updateTrackingLocked(r *routing) {
	for i, t := range hs.scopes {
		if t == nil {
			continue
		}

		// Tracking changes slows checks down, so a lone member does it only while it is apart.
		scope := ownership.Scope(i)
		needsChanges := len(r.Config(scope).Members) > 1 || r.Apart(scope)
		canTrack := hs.o.Replicas != nil && t.owned.News() != nil
		t.track(canTrack && needsChanges)
	}
}

// tracksChangesLocked reports whether a table collects changes for replicas.
func (hs *holdings) tracksChangesLocked() bool {
	return slices.ContainsFunc(hs.scopes[:], func(t *tables) bool { return t != nil && t.tracking })
}

// allTablesLocked lists the tables that exist in both scopes.
func (hs *holdings) allTablesLocked() []*limiter.Table {
	list := []*limiter.Table{hs.changedApart}
	for _, t := range hs.scopes {
		if t != nil {
			list = append(list, t.owned, t.replicas, t.strays, t.scratch)
		}
	}
	return slices.DeleteFunc(list, func(t *limiter.Table) bool { return t == nil })
}

// ownTablesLocked lists the tables that the driver has made, and must therefore sweep.
func (hs *holdings) ownTablesLocked() []*limiter.Table {
	return slices.DeleteFunc(hs.allTablesLocked(), func(t *limiter.Table) bool { return t == hs.o.Table || t == hs.o.Replicas })
}

// sweepLocked removes expired counters from the driver's own tables, and frees those that are not in use.
func (hs *holdings) sweepLocked() {
	for _, table := range hs.ownTablesLocked() {
		table.Sweep(hs.system.Now(), sweepBudget)
	}
	if hs.changedApart != nil && !hasCounters(hs.changedApart) {
		hs.changedApart = nil
	}

	for _, t := range hs.scopes {
		if t == nil {
			continue
		}
		t.scratch = nil
		if t.strays != nil && !t.hasStrays() {
			t.strays = nil
		}
		if t.replicas != nil && t.replicas != hs.o.Replicas && !t.hasReplicas() {
			t.replicas = nil
		}
	}
}

// clockSetBackLocked corrects the tables, which may now have windows that lie in the future.
func (hs *holdings) clockSetBackLocked(now limiter.Instant) {
	for _, t := range hs.allTablesLocked() {
		t.SetBack(now)
	}
	for p := range hs.lineages {
		// A hole that ended in the future would admit the copy's own checkpoints.
		l := &hs.lineages[p]
		l.to = min(l.to, now.Wall)
	}
}

// noteLowered records that a counter of a partition may have been lowered in a term.
func (hs *holdings) noteLowered(p int, term uint64) { hs.loweredIn[p].Store(term) }

// gatherLocked moves the counters of a partition into the primary table, from which the data directory
// saves them when the node stops. It reports whether that has changed the partition's headers.
func (hs *holdings) gatherLocked(p int, config *ownership.Config) (changed bool) {
	now := hs.system.Now()
	primary := hs.scopes[ownership.Primary]
	h := &primary.partitions[p]
	if provisional := hs.scopes[ownership.Provisional]; provisional != nil {
		hs.importLocked(now, p, provisional, primary)
	}
	if hs.lineages[p].restored {
		primary.discard(p) // or the next run would take a checkpoint for the counts at this stop
	}
	if primary.in[p] == nowhere && !h.hasStray {
		return false
	}

	primary.move(now, p, inOwned)
	if h.hasStray {
		_ = primary.merge(now, p, primary.strayState(now, p))
	}
	if config.Lone() && !h.hasStray {
		return false
	}

	// Save the counters as a stray, which the next run offers to the owner. If the whole cluster
	// restarts, the owner may be a node that crashed and lost its ordinary counters.
	saved := ownership.Stray{Partition: p, Foreign: true, Origin: config.Version}
	if h.copy.Role != ownership.None {
		saved = h.copy.AsStray(true)
	}
	h.stray = saved.With(h.stray)
	return true
}
