package route

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
)

// Far from its limits, a request charges all of its owners at once, tentatively. If all accept, it
// sends nothing more. If one refuses, it takes the others back and starts again with holds.
//
// So a request that ends up denied can keep units for two round trips. No other call is denied because
// of that: if a call lacks only those units, the owner makes it wait until the tentative charges are
// final or taken back.

// mayBeTentative reports whether a charge of call can be taken back without a trace. That is not so for
// a durable count, which may be billed; for a threshold, which is reported only once; or for a call with
// an ID, whose repeat would be admitted without a charge. Conserved calls are never tentative.
func mayBeTentative(call *limiter.Call) bool {
	if call.Conserve || call.ID != (limiter.CallID{}) {
		return false
	}
	for i := range call.Charges {
		limit := call.Charges[i].Limit
		hasThresholds := limit.NotifyAt[0] != 0
		if limit.Durable || limit.Billed() || hasThresholds {
			return false
		}
	}
	return true
}

// chooseTentative returns the asks to charge at once. It returns none if the request is likely to be
// refused, or has no round trip to save.
func (t *transaction) chooseTentative() (chosen []*Ask) {
	if len(t.asks) < 2 {
		return nil
	}
	r := t.router
	v := r.view()
	anyRemote := false
	leftOver := 0 // the enforced asks that are not chosen
	chosen = make([]*Ask, 0, len(t.asks))
	for i := range t.asks {
		a := &t.asks[i]
		promising := !r.forecast.isNear(a.Call)
		remote := !r.local.Has(a.Call.Subject)
		if promising && remote {
			owner := r.locator.Decider(v, a.Call)
			promising = v.Reaches(owner)
		}
		switch {
		case !promising && !a.Shadow:
			// One refusal would cost a refund at every other owner. A shadow ask cannot refuse the request.
			return nil
		case promising && mayBeTentative(a.Call):
			chosen = append(chosen, a)
			anyRemote = anyRemote || remote
		case !a.Shadow:
			leftOver++
		}
	}
	if !anyRemote {
		return nil
	}

	// With slow owners, holds are made together. If the request needs holds anyway, tentative charges
	// then save no round trip, and a refusal would add one that the deadline may have no room for.
	needsHolds := leftOver > 1
	if needsHolds && t.ownersAreSlow() {
		return nil
	}
	return chosen
}

// ownersAreSlow reports whether a recent round trip took longer than the time for which
// holdAndTake makes holds one by one.
func (t *transaction) ownersAreSlow() bool {
	round := time.Duration(t.router.forecast.recentRound(t.began.Mono))
	return round > time.Until(t.deadline)/serialDivisor
}

// takeAtOnce charges suitable asks tentatively, in one round trip, and returns those that are charged.
// If it returns any, the caller must end t.tentativeID once the request is decided.
func (t *transaction) takeAtOnce() (taken []*Ask) {
	asks := t.chooseTentative()
	if len(asks) == 0 {
		return nil
	}
	r := t.router
	t.tentativeID = r.undecided.begin()
	lapse := r.forecast.lapse(t.began.Mono, r.deadline)
	jobs := make([]limiter.Job, len(asks))
	for i, a := range asks {
		a.Call.Tentative = true
		a.Call.TentativeID = t.tentativeID
		a.Call.Lapse = lapse
		jobs[i] = limiter.Job{Call: a.Call, Results: a.Results}
	}

	deadline := t.reserveBy(r.clock.TimeAt(t.began.Mono))
	r.DoEachBy(t.ctx, deadline, jobs)
	r.forecast.noteRound(t.began.Mono, r.clock.Now().Mono)

	refused := false
	taken = asks[:0]
	for i, a := range asks {
		a.Call.Tentative = false
		a.Call.TentativeID = limiter.TentativeID{}
		a.Call.Lapse = 0

		switch err := jobs[i].Err; {
		case err == nil && a.Admitted():
			a.Taken = true
			taken = append(taken, a)
		case err == nil, cluster.IsElsewhere(err):
			// Nothing was charged: the key is near its limit, or no owner would decide it and a share
			// makes no tentative charges. takeRest asks again with an ordinary call.
			refused = refused || !a.Shadow
			r.forecast.set(a.Call.Subject, true)
		default:
			a.Err = err
			t.unanswered = append(t.unanswered, a)
		}
	}

	if refused {
		t.takeBack(taken)
		taken = nil
	}
	if len(taken) == 0 {
		r.undecided.end(t.tentativeID)
	}
	return taken
}

// takeBack undoes tentative charges. Their results then show the counters without them.
func (t *transaction) takeBack(taken []*Ask) {
	r := t.router
	for _, a := range taken {
		a.Taken = false
	}

	// Tokens that came from a loan go back into it if it is still open, and need no call to the owner.
	taken = slices.DeleteFunc(slices.Clone(taken), func(a *Ask) bool {
		return a.Results[0].Source == limiter.SourceLease && r.hot.Unspend(a.Call, a.Results)
	})
	if len(taken) == 0 {
		return
	}

	jobs := make([]limiter.Job, len(taken))
	for i, a := range taken {
		jobs[i] = limiter.Job{Call: t.refundOf(a), Results: make([]limiter.Result, len(a.Results))}
	}

	// The refunds are due even if the caller has gone away.
	r.DoEachBy(context.WithoutCancel(t.ctx), t.reserveBy(time.Now()), jobs)
	for i, a := range taken {
		if err := jobs[i].Err; err != nil {
			// The reply can arrive after the caller has reused the ask's memory, so this needs copies.
			r.undoUnlessRefunded(limiter.CloneCall(a.Call), slices.Clone(a.Results), t.began, err)
			a.Err = err
			t.unanswered = append(t.unanswered, a)
			continue
		}
		copy(a.Results, jobs[i].Results)
	}
}

// refundOf returns the call that takes back the tentative charge of a.
func (t *transaction) refundOf(a *Ask) *limiter.Call {
	refund := &limiter.Call{
		Op:          limiter.Refund,
		Tentative:   true,
		TentativeID: t.tentativeID,
		Subject:     a.Call.Subject,
		Charges:     slices.Clone(a.Call.Charges),
		Lease:       a.Call.Lease,
		Receipt:     a.Call.Receipt,
	}

	age := time.Duration(t.router.clock.Now().Mono - t.began.Mono)
	for i := range refund.Charges {
		// If the units have expired since the charge, an owner that has no record of it would refund
		// the units of other calls in their place.
		if a.Results[i].ResetAfter <= age {
			refund.Charges[i].Cost = 0
		}
	}
	return refund
}

// undoUnlessRefunded handles a refund that has failed with err. Once it is certain that the owner has not
// applied the refund, it undoes the charge in the background. While that is uncertain it does nothing,
// because a second refund would give away units.
func (r *Router) undoUnlessRefunded(charge *limiter.Call, results []limiter.Result, asked limiter.Instant, err error) {
	if late, unanswered := errors.AsType[*limiter.LateReplyError](err); unanswered {
		late.OnFinish(func() {
			if late.Refused {
				r.Undo(charge, results, asked)
			}
		})
	} else if cluster.IsElsewhere(err) || !leavesDoubt(err) {
		r.Undo(charge, results, asked)
	}
}
