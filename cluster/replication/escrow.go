package replication

import (
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/share"
)

// escrow tracks what this node has admitted from its own part of the conserved limits. The machine must
// not give that part up before the owners have been charged.
type escrow struct {
	*env

	// share has the usage that is yet to be charged. It is nil until NewOwner, and on a node without shares.
	share *share.Share
	// reconcile is the serial number of the machine's open request to reconcile, or 0.
	reconcile uint64
}

func (e *escrow) setShareLocked(share *share.Share) { e.share = share }

// askToReconcileLocked records a request of the machine, and answers it at once if it can.
func (e *escrow) askToReconcileLocked(serial uint64) {
	e.reconcile = serial
	e.checkReconciledLocked()
}

// checkReconciledLocked answers the machine's request to reconcile once no conserved usage is pending.
func (e *escrow) checkReconciledLocked() {
	if e.reconcile == 0 || e.isSpentLocked() {
		return
	}
	e.parent.postLocked(ownership.Reconciled{Serial: e.reconcile})
	e.reconcile = 0
}

// resignLocked tells the machine to resign, and whether the escrow must then stay reserved.
func (e *escrow) resignLocked() { e.parent.postLocked(ownership.Resign{Spent: e.isSpentLocked()}) }

// isSpentLocked reports whether the node has conserved usage to reconcile. An open hold is no such usage,
// because its confirmation is checked like a new call.
func (e *escrow) isSpentLocked() bool { return e.share != nil && e.share.PendingConserved() }
