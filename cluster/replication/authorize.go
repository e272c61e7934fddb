package replication

import (
	"fmt"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// The reasons why a conserved or durable call is not decided.
var (
	errNoQuorum     = fmt.Errorf("%w: the owner has no majority of the members, or has only just regained one", cluster.ErrNotKept)
	errCountMissing = fmt.Errorf("%w: a member that may have it on disk is unreachable", cluster.ErrNotKept)
	errClosed       = fmt.Errorf("%w: the owner is shutting down", cluster.ErrNotKept)
)

// authorize returns how this node may decide a call of partition p at now, or the error to answer
// it with. Without an error the mode is Full, or Share for a call that may spend escrow or pooled shares.
// r is nil in the client role, and before the first membership view.
func (o *Owner) authorize(r *routing, p int, class ownership.Class, now limiter.Instant, call *limiter.Call) (decision ownership.Decision, err error) {
	d := o.driver
	at := ownership.Time(now.Mono)
	if r == nil {
		return decision, d.elsewhere(nil, p, call, decision)
	}

	if class == ownership.Durable && d.awaitsSeeds(r) {
		return decision, d.newcomerError()
	}
	if d.awaitsMerge(r, p, call) {
		return decision, d.tryAgain()
	}

	decision = o.decisionFor(r, p, class, at, call)
	switch {
	case decision.Mode == ownership.Full:
	// This node is the owner.
	case decision.Mode == ownership.Share && decision.Pooled:
		// This node counts the partition for its side of a network split.
	case decision.Mode == ownership.Redirect,
		!r.inCluster(),
		class == ownership.Available,               // the calling node spends its own share
		class == ownership.Escrowed,                // the usage stays pending and is sent again
		class == ownership.Durable && !r.IsVoter(): // a voter may know the owner
		err = d.elsewhere(r, p, call, decision)
	case d.turbulence.shouldRetry(r, call):
		// The lease may have lapsed only for a moment. Wait before spending escrow or refusing.
		err = d.tryAgain()
	case class == ownership.Conserved && decision.Mode == ownership.Share && o.share != nil && !call.Unpooled:
	// This node has a copy, and may spend its escrow.
	case class == ownership.Durable && r.HasLease(ownership.Primary, at):
		// The node has a majority, so what it lacks is the partition's count.
		err = errCountMissing
	default:
		err = errNoQuorum
	}
	return decision, err
}

// awaitsMerge reports whether a call must wait until the owner has the book that this node has brought
// from another cluster. The call may repeat, void or settle one that only this book has.
func (d *Driver) awaitsMerge(r *routing, p int, call *limiter.Call) bool {
	return cluster.Durable(call) && r.BringsCounts(p) && d.holdings.hasEntries(p)
}

// classOf returns the class by which the ownership core decides who may count call.
func classOf(call *limiter.Call) ownership.Class {
	switch {
	case cluster.Durable(call):
		return ownership.Durable
	case call.Conserve && call.Purpose == limiter.ForReconcile:
		return ownership.Escrowed
	case call.Conserve:
		return ownership.Conserved
	}
	return ownership.Available
}
