package ownershipsim

import (
	"reflect"
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// oracle is what an observer of all nodes knows.
type oracle struct {
	configs [2]map[ownership.Version]*ownership.Config // by scope
	latest  *ownership.Config                          // the newest primary one
	// forked is set once there is a second primary chain, unless it succeeds a quorum that has
	// exited. Chains do not know of each other's counts, so those are no longer checked.
	forked bool
	// admitted is all that callers were granted. confirmed is what owners granted
	// or reconciled, less what was lost with every copy.
	admitted, confirmed []counters
	// recharged is usage that was reconciled again after a timeout. The model has no
	// numbered batches, so it may have been charged twice.
	recharged []counters
	// asked counts the calls of light users.
	asked []counters
	quotas
}

func newOracle(partitions int) oracle {
	return oracle{
		configs:  [2]map[ownership.Version]*ownership.Config{{}, {}},
		admitted: make([]counters, partitions), confirmed: make([]counters, partitions), recharged: make([]counters, partitions),
		asked:  make([]counters, partitions),
		quotas: quotas{counted: make([]confirmedCount, partitions)},
	}
}

// checkStep checks the invariants that a step of n can breach.
func (w *World) checkStep(n *node) {
	for scope := range w.configs {
		if c := n.authority.Config(ownership.Scope(scope)); c != nil && c.Epoch > 0 {
			w.checkAgreement(ownership.Scope(scope), c)
			n.ready = n.ready || c.Member(n.ID) != nil
		}
	}
	n.noteMembers()
	for partition := range w.Partitions {
		if n.owns(ownership.Primary, partition) || n.owns(ownership.Provisional, partition) {
			w.checkOneOwner(n, partition)
		}
	}
}

// noteMove checks that the nodes do not keep changing chains. Each change sends heartbeats to all, so
// such a run would slow down until it never reached a deadline.
func (w *World) noteMove(n *node, to ownership.Chain) {
	const maxMoves = 100
	w.trace("%s moves to chain %v", n.Name, to)
	n.moves++
	if n.moves > maxMoves {
		w.fail("%s keeps changing chains", n.Name)
	}
}

// owns is a quick test that holds wherever the mode is Full.
func (n *node) owns(s ownership.Scope, partition int) bool {
	c := n.tables[s][partition].copyHeader
	return c != nil && c.Role == ownership.Owner
}

// checkAgreement: all nodes have the same configuration for a version, and its
// escrows add up to at most the whole.
func (w *World) checkAgreement(scope ownership.Scope, c *ownership.Config) {
	if known := w.configs[scope][c.Version]; known != nil {
		if known != c && !reflect.DeepEqual(known, c) {
			w.fail("two configurations have one version:\n%s\n%s", describeConfig(known), describeConfig(c))
		}
		return
	}
	w.configs[scope][c.Version] = c
	if w.Trace != nil {
		w.trace("AGREED in scope %d: %s", scope, describeConfig(c))
	}
	var escrow ownership.Fraction
	for _, m := range c.Members {
		escrow += m.Escrow
	}
	if escrow > ownership.Whole {
		w.fail("escrows exceed the limit: %s", describeConfig(c))
	}
	if scope == ownership.Primary {
		w.noteEvictions(c)
		w.noteGivenUp(c)
	}
}

func (w *World) noteEvictions(c *ownership.Config) {
	before := w.latest
	w.latest = c
	if before == nil {
		return
	}
	if before.Chain != c.Chain && !w.succeedsExits(before, c) {
		w.forked = true
	}
	if w.forked {
		return
	}
	for _, h := range w.hosts {
		if c.Member(h.ID) != nil {
			h.evicted = false
		} else if m := before.Member(h.ID); m != nil && m.Status != ownership.Left {
			h.evicted = true
			if h.node != nil {
				clear(h.node.binding)
			}
			w.forgiveLosses()
		}
	}
}

// succeedsExits reports whether c starts a chain that omits only members whose processes have ended.
func (w *World) succeedsExits(before, c *ownership.Config) bool {
	omitsRunning := slices.ContainsFunc(before.Members, func(m ownership.Member) bool {
		return c.Member(m.ID) == nil && w.host(m.ID).node != nil
	})
	return c.Epoch == 1 && c.Chain.Follows(before.Chain) && !omitsRunning
}

// checkOneOwner: no two nodes of a chain are in the mode Full for a partition.
// That includes stalled nodes, which may answer a call before their next step.
func (w *World) checkOneOwner(n *node, partition int) {
	for _, class := range [...]ownership.Class{ownership.Available, ownership.Escrowed} {
		for _, h := range w.hosts {
			other := h.node
			if other == nil || other == n || (!other.owns(ownership.Primary, partition) && !other.owns(ownership.Provisional, partition)) {
				continue
			}
			a := n.authority.Decide(partition, class, n.clock())
			b := other.authority.Decide(partition, class, other.clock())
			if a.Mode == ownership.Full && b.Mode == ownership.Full && a.Scope == b.Scope && a.Write.Version.Chain == b.Write.Version.Chain {
				w.fail("%s and %s both own partition %d", n.Name, other.Name, partition)
			}
		}
	}
}

// checkCall checks the decision with which a call ends at n.
func (w *World) checkCall(n *node, partition, key int, d *ownership.Decision) {
	class := classOf(key)
	if class == ownership.Available && (d.Room(1, 0, 0) != 1 || d.Room(11, 0, 0) < 1) {
		w.fail("%s would deny a first call in partition %d: %+v", n.Name, partition, *d)
	}
	if w.Exact && class == ownership.Available && (d.Mode != ownership.Full || d.Room(Limit, 0, 0) != Limit) {
		w.fail("%s does not decide partition %d by the whole limit, without any fault", n.Name, partition)
	}
	if d.Mode != ownership.Full || d.UsedUpAt != 0 || w.forked || (class == ownership.Available && !w.Exact) {
		return
	}
	has := n.tables[d.Scope][partition].copy[key]
	want := w.confirmed[partition][key]
	if has < want {
		w.fail("%s decides key %d of partition %d from %d, but %d were confirmed", n.Name, key, partition, has, want)
	}
	active := 0
	for _, m := range n.authority.Config(d.Scope).Members {
		if m.Status == ownership.Active {
			active++
		}
	}
	if class != ownership.Available && active > 1 && len(d.Replicas) == 0 {
		w.fail("%s would confirm a write in partition %d without a replica", n.Name, partition)
	}
}

func (w *World) confirm(partition, key int, units int64) {
	w.confirmed[partition][key] += units
	if classOf(key) == ownership.Conserved {
		w.checkConserved(partition, key)
	}
}

// checkConserved: owners and escrows together stay within a conserved limit.
func (w *World) checkConserved(partition, key int) {
	total := w.confirmed[partition][key]
	for _, h := range w.hosts {
		if h.node != nil {
			total += h.node.binding[partition][key]
		}
	}
	if total > Limit && !w.forked {
		w.fail("%d of %d admitted for conserved key %d of partition %d", total, Limit, key, partition)
	}
}

// forgiveLosses lowers what was confirmed to the most that any member still has.
// It runs only after a crash or an eviction, which are the stated exceptions.
func (w *World) forgiveLosses() {
	if w.Exact {
		return
	}
	for partition := range w.confirmed {
		var surviving counters
		for _, h := range w.hosts {
			if e := &h.tables[ownership.Primary][partition]; !h.evicted {
				surviving.merge(e.copy)
				surviving.merge(e.stray)
			}
		}
		for key, n := range surviving {
			w.confirmed[partition][key] = min(w.confirmed[partition][key], n)
		}
	}
}
