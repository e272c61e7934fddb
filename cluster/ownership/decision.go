package ownership

import (
	"cmp"
	"slices"
)

// Class is what a limit prefers when the cluster is in trouble.
type Class uint8

const (
	// Available limits prefer bounded excess to denial.
	Available Class = iota
	// Conserved limits are not exceeded by all sides of a split together.
	Conserved
	// Durable limits are not exceeded even if every node crashes.
	Durable
	// Escrowed is the class of spent escrow that is being reconciled. The owner
	// charges it whatever the limit says.
	Escrowed
)

// Mode is how a node handles a call.
type Mode uint8

const (
	// Unavailable means that the policy's failure mode decides.
	Unavailable Mode = iota
	// Full means that the node is the owner, and charges its copy. No other node of its chain does.
	Full
	// Share means that the node spends from its fallback table, and reconciles later.
	// If an available call was forwarded and Pooled is not set, the node only returns its
	// count, and the caller spends its own share on top of that count: see [Authority.Fallback].
	Share
	// Redirect means that the caller asks Decision.To. If that is 0, or the redirects form a
	// loop, the partition is changing owner and the caller tries again shortly.
	Redirect
)

// Decision says how to handle calls of one class on one partition.
type Decision struct {
	Mode Mode
	To   ID
	// Scope selects the table with the node's copy. HasCopy says whether there is one.
	Scope   Scope
	HasCopy bool
	// UsedUpAt is set if the earlier counts of a conserved limit are missing. The caller must then
	// assume that the whole limit was spent at that time.
	UsedUpAt Time
	// Incomplete says that strays may yet be merged into the copy. Reconciling must
	// wait, because a merge keeps only the higher count.
	Incomplete bool
	// UsesShare says that the owner leaves its copy alone, and spends Part from its
	// fallback table. What it admits is then added to the real count once that is merged,
	// and the next split does not give it the same units again.
	UsesShare bool
	// GapSince is set with UsesShare. It is when the copy began to lack counts.
	GapSince Time
	// Pooled says that the node, or the one that it redirects to, spends the shares of all nodes
	// on its side. A call that cannot use them is handled as [Authority.Fallback] says.
	Pooled bool
	// Acting says that the node decides in place of a member that is down.
	Acting bool
	// Part is how much of the limit the node may use.
	Part Fraction
	// Write is the header of a Full decision's write. Unless the class is
	// Available, all Replicas must confirm it before the call is answered, and a
	// durable write must be on their disks and on this node's.
	Write    Write
	Replicas []ID

	class Class
}

// Room returns how many units of a limit the node may admit. used is the count in
// its copy, or 0 without one. spent is what it has used of its share in this
// period, whether reconciled or not: a copy may be too old to show that.
func (d *Decision) Room(limit, used, spent int64) int64 {
	part := d.Part.of(limit)
	if d.class == Available {
		part = max(part, min(limit, 1)) // a first call passes if the whole limit would let it
		if limit <= smallLimit {
			part = limit
		}
	}

	switch {
	case d.UsesShare, d.Mode == Share && d.class == Available:
		// A share cannot admit more than the copy has left of the whole limit.
		return max(min(part, limit-used)-spent, 0)
	case d.Mode == Full:
		return max(part-used, 0)
	case d.Mode == Share:
		// This is escrow. The owner may not have reserved it, so the count in the copy and this
		// node's spending must fit into it together.
		return max(part-used-spent, 0)
	}
	return 0
}

// Decide says how this node handles a call at now.
func (a *Authority) Decide(partition int, class Class, now Time) Decision {
	if v := a.provisional; v != nil && class == Available {
		// If the provisional group offers neither an owner nor a copy, the primary may have a copy.
		d := a.decideIn(v, partition, class, now)
		if d.Mode != Share || d.HasCopy {
			return d
		}
	}
	return a.decideIn(&a.primary, partition, class, now)
}

// decideIn is Decide for one group.
func (a *Authority) decideIn(v *view, partition int, class Class, now Time) Decision {
	r := v.routes.at(partition)
	switch {
	case a.unreplicated && r.Role == Owner && r.acting:
		// The real owner is down, and without a standby this node would count from zero.
		return Decision{}
	case a.unreplicated && r.Role == Owner && r.Gap != Complete && r.target != v.self.ID:
		return Decision{Mode: Redirect} // the member with the counts is back
	case r.Role == Owner && (now < v.leaseEnd || a.unreplicated):
		return a.full(v, partition, class)
	case class == Available && v.side != nil:
		return a.onSide(v, partition)
	case r.Role == Owner:
		// The lease has expired, and this node knows of no other owner to ask. It uses its share.
	case v.reaches(r.target):
		return Decision{Mode: Redirect, To: r.target}
	case v.stalled && r.target == v.self.ID:
		// No epoch is coming that makes this node the owner, and any other node would redirect the call back.
	case v.reaches(r.owner) && v.config.Member(r.owner).votes():
		// The target is out of reach, but the partition may not have been handed to it yet.
		return Decision{Mode: Redirect, To: r.owner}
	case v.recovering:
		return Decision{Mode: Redirect}
	case r.Role == None && v.reaches(r.standby):
		// No owner is reachable. The standby at least knows the count.
		return Decision{Mode: Redirect, To: r.standby}
	}
	return a.share(v, partition, class)
}

// Forward is a shortcut for the usual call whose counters are elsewhere. If it returns a
// member, Decide redirects there at any time and for any class. Otherwise it returns 0.
func (a *Authority) Forward(partition int) ID {
	r := a.primary.routes.at(partition)
	if a.provisional == nil && r.Role != Owner && a.primary.reaches(r.target) {
		return r.target
	}
	return 0
}

func (v *view) reaches(id ID) bool {
	_, found := slices.BinarySearch(v.reachable, id)
	return found
}

// full returns the decision of an owner that has a lease, or needs none.
func (a *Authority) full(v *view, partition int, class Class) Decision {
	r := v.routes.at(partition)
	d := Decision{
		Mode:       Full,
		Scope:      v.scope,
		HasCopy:    true,
		Incomplete: r.Gap != Complete,
		Acting:     r.acting,
		Part:       Whole,
		Write:      Write{From: v.self, Scope: v.scope, Version: v.config.Version, Partition: partition, Term: r.Term, Class: class},
		Replicas:   v.config.replicasFor(class, r.replicas),
		class:      class,
	}

	switch {
	case class == Available:
		if d.Incomplete && (v.votersShare < Whole || v.returning) {
			// The real count may be on the other side of a network split, or on its way back from
			// there. Admitting the whole limit from zero would admit it twice.
			d.Part = min(v.votersShare, Whole/2)
			d.UsesShare = true
			d.GapSince = r.gapSince
		}
	case class == Durable && a.yields:
		// A member with a disk is about to own the partition.
		return Decision{Mode: Redirect}
	case len(d.Replicas) == 0 && !a.unreplicated && v.config.count(v.config.assignable) > 1:
		// A standby is about to be chosen. A write confirmed now would exist only on this node.
		return Decision{Mode: Redirect}
	case class == Durable && r.Gap == AllLost:
		// The count may be on the disk of a down member, so the quota must not start from zero.
		return Decision{}
	case class == Conserved && a.escrow.blocks():
		// This node may have spent escrow that is neither in the copy nor reserved.
		return Decision{}
	case class == Conserved:
		d.Part = v.config.unreserved()
		if d.Incomplete {
			d.UsedUpAt = r.gapSince
		}
	}
	return d
}

// Fallback says how this node handles a call that no other node has decided.
func (a *Authority) Fallback(partition int, class Class) Decision {
	if v := a.provisional; v != nil && class == Available && v.routes.at(partition).Role != None {
		return a.share(v, partition, class)
	}
	return a.share(&a.primary, partition, class)
}

// share returns the decision of a node that cannot rely on an owner. It spends its share of an
// available limit, or its escrow of a conserved one. Other calls are Unavailable.
func (a *Authority) share(v *view, partition int, class Class) Decision {
	r := v.routes.at(partition)
	d := Decision{Mode: Share, Scope: v.scope, HasCopy: r.Role != None, class: class}
	switch {
	case class == Available:
		d.Part = v.share
	case v.config.IsGuest(v.self.ID):
		return Decision{} // it has no escrow
	case class == Conserved && d.HasCopy && r.Gap == Complete && a.escrow.state == escrowOpen:
		// Escrow is safe only on top of the last confirmed count, so it needs a complete copy.
		d.Part = a.escrow.limit
	default:
		return Decision{}
	}
	return d
}

// Standby returns the member to consult when a partition's owner is slow, or 0.
func (a *Authority) Standby(partition int) ID {
	return cmp.Or(a.provisional, &a.primary).routes.at(partition).standby
}

// Acting returns the member that stands in for a partition's down member, or 0.
func (a *Authority) Acting(partition int) ID {
	if r := a.primary.routes.at(partition); r.acting && a.provisional == nil && !a.unreplicated {
		return r.target
	}
	return 0
}

// Write is the header of changed counters on the replication stream.
type Write struct {
	From      Process
	Scope     Scope
	Version   Version
	Partition int
	Term      uint64
	Class     Class
}

// Header returns the header and the receivers of a write to a partition. It reports
// false if the node is not the owner.
func (a *Authority) Header(s Scope, partition int, class Class) (w Write, replicas []ID, ok bool) {
	if a.Role(s, partition) != Owner {
		return w, nil, false
	}
	v := a.view(s)
	r := v.routes.at(partition)
	w = Write{From: v.self, Scope: s, Version: v.config.Version, Partition: partition, Term: r.Term, Class: class}
	return w, r.replicas, true
}

// HandedOff reports whether the node has just ended the term of one of its writes with a handoff.
// It returns the replicas that the partition had then, among them the new owner.
func (a *Authority) HandedOff(w Write) (replicas []ID, ok bool) {
	r := a.view(w.Scope).routes.at(w.Partition)
	if r.Role != Replica || r.formerTerm != w.Term {
		return nil, false
	}
	return a.view(w.Scope).config.replicasFor(w.Class, r.replicas), true
}

// Continues reports whether the sender and a receiver of a write have both been voters since the
// write was made. Otherwise the sender must not count a confirmation: the receiver may have spent
// and reconciled escrow before the write reached it.
func (a *Authority) Continues(w Write, to Process) bool {
	v := a.view(w.Scope)
	if v == nil || !v.joined || w.Version.Chain != v.config.Chain {
		return false
	}
	for _, p := range [...]Process{w.From, to} {
		if m := v.config.voter(p); m == nil || m.Since > w.Version.Epoch {
			return false
		}
	}
	return true
}

// Follows reports whether the node is a replica of a partition in the given term. It applies a
// write for which both this and [Authority.Continues] hold. The node must be in the scope.
func (a *Authority) Follows(s Scope, partition int, term uint64) bool {
	r := a.view(s).routes.at(partition)
	return r.Role == Replica && r.Term == term
}

// Reply is what a replica says to a write.
type Reply uint8

const (
	// Refuse means that the write must not be confirmed.
	Refuse Reply = iota
	// Behind means that the node lacks the owner's term or configuration. That can change.
	Behind
	// Confirm means that the node has the write.
	Confirm
)

// Replicate says whether this node applies a write to its copy, and what it replies.
// spent says whether it has spent escrow that is not reconciled yet.
func (a *Authority) Replicate(w Write, spent bool) (apply bool, reply Reply) {
	v := a.view(w.Scope)
	if v == nil || !a.Continues(w, v.self) {
		return false, Refuse
	}

	r := v.routes.at(w.Partition)
	switch {
	case w.Class == Conserved && spent && a.escrow.blocks():
		// The owner admitted the call without knowing what this node has spent.
		return a.Follows(w.Scope, w.Partition, w.Term), Refuse
	case r.Role == None || r.Term < w.Term:
		return false, Behind
	default:
		// If this node has a later term, that came by a handoff from the sender, which included the
		// write. The node then confirms the write without applying it again.
		return a.Follows(w.Scope, w.Partition, w.Term), Confirm
	}
}
