package replication

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// handoffWait bounds the wait for a partition that another node says it has handed to this one.
const handoffWait = 5 * time.Millisecond

// Decider returns the member to ask for call, which may be this node.
func (o *Owner) Decider(v *cluster.View, call *limiter.Call) string {
	if o.driver == nil {
		return v.OwnerID(call.Subject)
	}

	p := ring.Partition(call.Subject.Point())
	r := o.driver.published.Load()
	var decision ownership.Decision
	if r != nil {
		if o.driver.awaitsMerge(r, p, call) {
			return v.Self // whose Do tells the router to try again
		}
		if o.driver.awaitsSeeds(r) && cluster.Durable(call) {
			return v.Self // whose Do refuses the call
		}
		if to := r.name(r.Forward(p)); to != "" {
			return to
		}
		decision = o.decisionFor(r, p, classOf(call), o.driver.now(), call)
	}

	to := o.driver.locate(v, r, p, call, decision)
	if to == "" && len(v.Ring.Members()) > 0 {
		// No member can decide the call yet. This node's own Do tells the router to try again.
		return v.Self
	}
	return to
}

// locate is like the function locate. But a client that waits for owners with disks sends conserved calls only
// to them. Another node may have started a cluster of its own meanwhile, and would count from zero.
func (d *Driver) locate(v *cluster.View, r *routing, p int, call *limiter.Call, decision ownership.Decision) string {
	to := locate(v, r, p, decision)
	if call.Conserve && d.follower.awaitsDisks.Load() && v.Ring.Index(to) < 0 {
		return v.MemberID(v.Ring.Owner(p))
	}
	return to
}

// locate returns the member that should handle partition p, given this node's decision d, or "" if
// none can yet. r is nil in the client role, and before the first membership view.
func locate(v *cluster.View, r *routing, p int, d ownership.Decision) string {
	home := v.MemberID(v.Ring.Owner(p))
	switch {
	case d.Mode == ownership.Full:
		return v.Self
	case d.Mode == ownership.Redirect && d.To != 0:
		return r.name(d.To)
	case d.Pooled && (r.IsVoter() || !v.Reaches(home)):
		return v.Self
	case r != nil && r.IsVoter():
		if d.Mode == ownership.Redirect {
			return ""
		}
		// The ring's choice is down. Its stand-in may only be slow, and is worth waiting for.
		home = cmp.Or(r.name(r.Acting(p)), home)
	case r != nil && r.Stalled():
		return v.Self // the others would send the call back here
	case !v.Reaches(home) || home == v.Self:
		// A node that is no voter knows only the ring. Any owner can redirect it further.
		reachable := reachableOf(v, v.Ring.Members())
		if len(reachable) == 0 {
			reachable = reachableOf(v, v.Announced()) // all members of the known ring may have been replaced
		}
		next := ownership.Successor(p, reachable)
		if next != "" && !d.HasCopy {
			return next
		}
	default:
		return home
	}

	// No owner is known to answer. This node's copy at least says what the key has left.
	if d.HasCopy {
		return v.Self
	}
	return home
}

// reachableOf returns those of the named members to which a session is up.
func reachableOf(v *cluster.View, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !v.Reaches(name) })
}

// elsewhere returns the redirect for a call that this node does not decide.
func (d *Driver) elsewhere(r *routing, p int, call *limiter.Call, decision ownership.Decision) error {
	v := d.view.Load()
	e := new(cluster.ElsewhereError)
	if v != nil {
		e.Holder = d.locate(v, r, p, call, decision)

		// A redirect that names this node makes the router give up. While the cluster is about to form
		// or to settle, name no member instead, so that the router tries again.
		if e.Holder == v.Self {
			forming := r == nil || !r.inCluster()
			if forming || decision.Mode == ownership.Redirect || d.turbulence.shouldRetry(r, call) {
				e.Holder = ""
			}
		}
	}
	return e
}

// cannotDecide returns a redirect that names this node: it cannot decide the call, and has no other
// member to suggest.
func (d *Driver) cannotDecide() error {
	return &cluster.ElsewhereError{Holder: d.view.Load().Self}
}

// Standby returns the member that has a replica of a subject's counters, or "".
func (o *Owner) Standby(subject limiter.Subject) string {
	if o.driver == nil || o.driver.o.Replicas == nil {
		return ""
	}

	v := o.driver.view.Load()
	r := o.driver.published.Load()
	p := ring.Partition(subject.Point())
	switch {
	case v == nil:
		return ""
	case r == nil || r.Standby(p) == 0:
		if len(v.Ring.Members()) < 2 {
			return ""
		}
		// The machine knows no standby, so derive the likely one from the ring.
		home := v.OwnerID(subject)
		others := slices.Clone(v.Ring.Members())
		others = slices.DeleteFunc(others, func(id string) bool { return id == home })
		return ownership.Successor(p, others)
	case r.Fallback(p, ownership.Available).HasCopy:
		return v.Self
	}
	return r.name(r.Standby(p))
}

// AwaitHandoff waits a moment for this node to become the owner of a subject.
func (o *Owner) AwaitHandoff(ctx context.Context, deadline time.Time, subject limiter.Subject) {
	d := o.driver
	p := ring.Partition(subject.Point())
	if d == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, min(handoffWait, time.Until(deadline)))
	defer cancel()
	_ = d.await(ctx, func() bool { // the router asks again either way
		r := d.published.Load()
		return r == nil || r.Decide(p, ownership.Available, d.now()).Mode != ownership.Redirect
	})
}

// estimate answers a peek from this node's copy, whether or not it is current.
func (d *Driver) estimate(p int, call *limiter.Call, results []limiter.Result) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	decision := d.published.Load().Fallback(p, ownership.Available)
	if !decision.HasCopy {
		return d.cannotDecide()
	}
	d.holdings.catchUpLocked(p)
	return d.holdings.scopes[decision.Scope].copyTable(p).Look(d.system.Now(), call, results)
}

// ensureOpen runs a partition's backlog now if the partition is still closed, so that a call for a
// newly owned partition need not wait for the background goroutine.
func (d *Driver) ensureOpen(owned *limiter.Table, p int) {
	if !owned.Has(p) {
		d.update(func() { d.holdings.catchUpLocked(p) })
	}
}

// Fraction returns this node's share of the available limits of a partition. It reports
// false if the node knows no configuration.
func (d *Driver) Fraction(p int) (share.Fraction, bool) {
	r := d.published.Load()
	if r == nil || !r.inCluster() {
		return share.Fraction{}, false
	}
	return fraction(r.Fallback(p, ownership.Available).Part), true
}

// Unmerged reports whether this node has counters of a partition that its owner has yet to merge.
func (d *Driver) Unmerged(p int) bool {
	r := d.published.Load()
	return (r != nil && r.Unmerged(p)) || d.holdings.saved.offering[p].Load()
}

// Rules reports whether this node decides a partition's available limits in full.
func (d *Driver) Rules(p int) bool {
	r := d.published.Load()
	if r == nil || p < 0 || p >= ring.Partitions {
		return false
	}
	decision := r.Decide(p, ownership.Available, d.now())
	return decision.Mode == ownership.Full && !decision.UsesShare
}

// tryAgain returns a redirect that names no member, which tells the router to retry.
func (d *Driver) tryAgain() error { return new(cluster.ElsewhereError) }
