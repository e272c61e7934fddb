package share

import (
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// In an overload the replica is as late as the owner, and a share that started unused would give a
// spent key a new limit. So the share remembers the owners' denials, and uses them as its estimate of
// what a key has left.

// replicaLag is how far a replica is assumed to be behind its owner. For that long after a denial, a
// replica that has units left may only lack the last charges. Later, it has seen a reset or refund.
const replicaLag = int64(2 * time.Second)

// Heard records the outcome of a call that this node made at asked, and that ended at now. Both
// are Instant.Mono. results is nil if the call has failed.
func (s *Share) Heard(call *limiter.Call, results []limiter.Result, asked, now int64) {
	switch {
	case call.Op == limiter.Execute:
		s.ForgetDenials(call)
	case lowers(call): // even a call that has failed may have been applied
		s.denials.lower(call.Subject, now)
	case results == nil || call.Purpose != limiter.ForCheck || !results[0].Source.Whole():
	case call.Conserve: // the owner denies the units that it has reserved for the shares
	case call.Op == limiter.Update:
		s.hearCounter(call, asked, now)
	case canDeny(call.Op) || call.Op == limiter.Pause || call.Op == limiter.Cancel:
		s.denials.refute(call, results, fromOwner, asked, now)
		s.denials.remember(call, results, asked, now)
	}
}

// HeardPool records the results of a call that another node has decided from the pooled shares of its side,
// at now (Instant.Mono). The pool includes this node's share. So once the pool is used up, a call that misses
// it, as many do while a split heals, must not find that share unused.
func (s *Share) HeardPool(call *limiter.Call, results []limiter.Result, now int64) {
	if !canDeny(call.Op) {
		return
	}
	for i := range results {
		c := &call.Charges[i]
		r := &results[i]
		switch {
		case r.Allowed:
			s.denials.visit(call.Subject, func(k *deniedKey) { k.forgetPooled(c) })
		case !r.Cooling && isLasting(call, c, r):
			denial := newDeniedLimit(c, r, now)
			denial.pooled = true
			s.denials.store(call, now, now, func(k *deniedKey) {
				if !k.ownerDenies(c, now) {
					k.put(c, denial)
				}
			})
		}
	}
}

// ForgetDenials forgets the denials that call may end. It is for the calls that this node decides itself.
func (s *Share) ForgetDenials(call *limiter.Call) {
	if call.Op == limiter.Execute {
		s.forgetCountersOf(call)
	} else if s.denials.mayHave(call.Subject) && lowers(call) {
		s.denials.lower(call.Subject, s.clock.Now().Mono)
	}
}

// PurgeDenials forgets the denials of an origin whose counters were deleted.
func (s *Share) PurgeDenials(o limiter.Origin) {
	for i := range s.denials {
		s.denials[i].purge(o)
	}
}

// lowers reports whether call can give units back to its key.
func lowers(call *limiter.Call) bool {
	switch call.Op {
	case limiter.Reset, limiter.Refund, limiter.Adjust:
		return true
	case limiter.Settle:
		refunds := func(c limiter.Charge) bool { return c.Cost < call.Charged }
		return call.Stamp != nil || slices.ContainsFunc(call.Charges, refunds) // a stamp has its own estimates
	case limiter.Update:
		return slices.ContainsFunc(call.Counter, lowersCounter)
	default:
		return false
	}
}

// remember stores the lasting denials among results.
func (d *denials) remember(call *limiter.Call, results []limiter.Result, asked, now int64) {
	for i := range results {
		c := &call.Charges[i]
		r := &results[i]
		if r.Allowed || !isLasting(call, c, r) {
			continue
		}
		if denial := newDeniedLimit(c, r, asked); denial.retryAt > now {
			d.store(call, asked, now, func(k *deniedKey) { k.put(c, denial) })
		}
	}
}

// isLasting reports whether the denial r of call's charge c shows that the key must wait.
func isLasting(call *limiter.Call, c *limiter.Charge, r *limiter.Result) bool {
	switch {
	case r.Contended || call.Tentative || c.Limit.Algorithm == limiter.Concurrency:
		return false // held units and slots can be freed at any moment
	case r.Repeated:
		return false // a reused ID or other keys have caused it
	case r.Cooling:
		return true
	}
	// A limit that spills has room again as soon as another limit of the call has.
	spills := slices.ContainsFunc(call.Charges, func(c limiter.Charge) bool { return c.Limit.SpillTo != "" })
	return !spills && c.Cost <= c.Limit.Capacity()
}

// witness says whose results contradict a denial.
type witness bool

const (
	fromOwner   witness = true
	fromReplica witness = false // which does not know what a pool has admitted
)

// refute forgets the denials that results contradict. They show the counters at asOf or later.
func (d *denials) refute(call *limiter.Call, results []limiter.Result, from witness, asOf, now int64) {
	d.visit(call.Subject, func(k *deniedKey) {
		if asOf < k.heardAt {
			return // the calls overlapped, so this one may have taken the last unit before the denial
		}
		for i := range results {
			c := &call.Charges[i]
			r := &results[i]
			hasRoom := r.Allowed && !r.Repeated // a repeat is admitted whatever the limits say
			at := k.indexOf(c)
			if at < 0 || (k.limits[at].pooled && from == fromReplica) {
				continue
			}
			if hasRoom && !k.limits[at].outlasts(c, r, now) {
				k.limits = slices.Delete(k.limits, at, at+1)
			}
		}
	})
}

// each calls found for each charge of call that its owner or pool would deny at now.
func (d *denials) each(call *limiter.Call, now int64, found func(i int, denial limiter.Result)) {
	if !canDeny(call.Op) || call.Conserve {
		return
	}
	d.visit(call.Subject, func(k *deniedKey) {
		for i := range call.Charges {
			at := k.indexOf(&call.Charges[i])
			if at < 0 {
				continue
			}
			l := &k.limits[at]
			if wait := l.wait(&call.Charges[i], now); wait > 0 {
				found(i, l.result(wait))
			}
		}
	})
}

// Denies reports whether an owner's remembered denial applies to call at now (Instant.Mono).
func (s *Share) Denies(call *limiter.Call, now int64) (denies bool) {
	s.denials.each(call, now, func(_ int, denial limiter.Result) {
		denies = denies || denial.Source != limiter.SourceShare
	})
	return denies
}

// Denials returns a result for each charge of call, or nil if no remembered denial applies. A charge
// without one is allowed, and has no bound on its Remaining. replica is a replica's answer to a peek,
// or nil. It ends the older denials that it contradicts.
func (s *Share) Denials(call *limiter.Call, replica []limiter.Result) (known []limiter.Result) {
	if !canDeny(call.Op) || !s.denials.mayHave(call.Subject) {
		return nil
	}
	now := s.clock.Now().Mono
	if replica != nil {
		s.denials.refute(call, replica, fromReplica, now-replicaLag, now)
	}
	s.denials.each(call, now, func(i int, denial limiter.Result) {
		if known == nil {
			known = slices.Repeat([]limiter.Result{{Allowed: true, Remaining: math.MaxInt64}}, len(call.Charges))
		}
		known[i] = denial
	})
	return known
}

// knownLeft returns what call's limits have left according to a replica's answer, which may be nil,
// and the remembered denials. It returns nil if there is neither.
func (s *Share) knownLeft(call *limiter.Call, replica []limiter.Result) []limiter.Result {
	known := s.Denials(call, replica)
	if known == nil {
		return replica
	}
	for i, r := range replica {
		hasDenial := !known[i].Allowed
		if !hasDenial || replicaIsStricter(r, known[i]) {
			known[i] = r
		}
	}
	return known
}

// replicaIsStricter reports whether a replica's result holds the key back at least as much as a remembered
// denial of the same limit. Otherwise the denial must stay: the owner may have denied the key and
// then failed before it replicated the last charges or the cooldown.
func replicaIsStricter(replica, denial limiter.Result) bool {
	switch {
	case replica.Cooling:
		return true
	case replica.Allowed, denial.Cooling:
		return false
	default:
		return replica.Remaining <= denial.Remaining
	}
}
