package ownershipsim

import (
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

const reconcileEvery = 25 * time.Millisecond

// fallback is what a node has spent from its shares, by partition.
type fallback struct {
	spent []counters
	// pending is the part that no owner has charged yet. binding is the part of that
	// which counts towards a conserved limit: none that an evicted node has spent.
	pending, binding []counters
	// retryAt says when a charge of pending usage has timed out.
	retryAt [][keys]time.Duration
	// settling is the serial number of the machine's request to reconcile, or 0.
	settling    uint64
	reconciling bool
}

func newFallback(partitions int) fallback {
	return fallback{
		spent: make([]counters, partitions), pending: make([]counters, partitions), binding: make([]counters, partitions),
		retryAt: make([][keys]time.Duration, partitions),
	}
}

func (n *node) spend(partition, key int, units int64) {
	n.spent[partition][key] += units
	n.pending[partition][key] += units
	if classOf(key) == ownership.Conserved && !n.evicted {
		n.binding[partition][key] += units
		n.w.checkConserved(partition, key)
	}
	n.reconcileAfter(reconcileEvery)
}

// spentEscrow reports whether the node has conserved usage to reconcile.
func (n *node) spentEscrow() bool {
	for partition := range n.pending {
		for key, units := range n.pending[partition] {
			if units > 0 && classOf(key) == ownership.Conserved {
				return true
			}
		}
	}
	return false
}

func (n *node) reconcileAfter(d time.Duration) {
	if !n.reconciling {
		n.reconciling = true
		n.w.after(d, n, n.reconcile)
	}
}

// reconcile charges pending usage to the owners, until none is left.
func (n *node) reconcile() {
	n.reconciling = false
	settled := true
	for partition := range n.pending {
		for key, units := range n.pending[partition] {
			if units > 0 {
				settled = settled && classOf(key) != ownership.Conserved
				n.reconcileKey(partition, key, units)
				n.reconcileAfter(reconcileEvery)
			}
		}
	}
	if serial := n.settling; settled && serial != 0 {
		n.settling = 0
		n.step(ownership.Reconciled{Serial: serial}, nil)
	}
}

func (n *node) reconcileKey(partition, key int, units int64) {
	class := ownership.Available
	if classOf(key) == ownership.Conserved {
		class = ownership.Escrowed
	}
	owner, d := n.route(partition, class)
	if d.Mode != ownership.Full || d.Incomplete || n.w.now < n.retryAt[partition][key] {
		return
	}
	if n.retryAt[partition][key] != 0 {
		n.w.recharged[partition][key] += units
	}
	n.retryAt[partition][key] = n.w.now + confirmWithin
	owner.charge(&d, key, units, func() {
		n.pending[partition][key] -= units
		n.retryAt[partition][key] = 0
		if class == ownership.Escrowed && n.alive() {
			binding := min(units, n.binding[partition][key])
			n.binding[partition][key] -= binding
			n.w.confirm(partition, key, binding)
		}
	})
}
