package route

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

// Far from its limits, a request charges all of its owners at once, tentatively. If all accept, it
// sends nothing more. If one refuses, it takes the others back and starts again with holds.
//
// So a request that is denied can have units for two round trips. That denies nobody: an owner makes a
// call that lacks just those units wait until the tentative charges are final or taken back.

// mayBeTentative reports whether nobody would notice a charge of call that is taken back. A durable count
// is billed, a threshold is reported only once, and a repeat would rely on the record of an ID.
func mayBeTentative(call *limiter.Call) bool {
	if call.Conserve || call.ID != (limiter.CallID{}) {
		return false
	}
	for i := range call.Charges {
		if l := call.Charges[i].Limit; l.Durable || l.Billed() || l.NotifyAt[0] != 0 {
			return false
		}
	}
	return true
}

// takesTentative reports whether a peer is known to accept tentative calls. They came with the
// same version of the protocol as stamps.
func takesTentative(peer base.Peer) bool {
	p, canTell := peer.(interface{ IgnoresStamps() bool })
	return canTell && !p.IgnoresStamps()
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
	chosen = make([]*Ask, 0, len(t.asks))
	for i := range t.asks {
		a := &t.asks[i]
		promising := !r.forecast.isNear(a.Call)
		remote := !r.local.Has(a.Call.Subject)
		if promising && remote {
			owner := r.locator.Decider(v, a.Call)
			promising = v.Reaches(owner) && takesTentative(v.Sessions[owner])
		}
		switch {
		case !promising && !a.Shadow:
			return nil
		case promising && mayBeTentative(a.Call):
			chosen = append(chosen, a)
			anyRemote = anyRemote || remote
		}
	}
	if !anyRemote {
		return nil
	}
	return chosen
}

// takeAtOnce charges what it can of the asks tentatively, and returns those that are charged.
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
		a.Call.Hold = t.tentativeID
		a.Call.Lapse = lapse
		jobs[i] = limiter.Job{Call: a.Call, Results: a.Results}
	}
	r.DoEachBy(t.ctx, t.reserveBy(r.clock.TimeAt(t.began.Mono)), jobs)
	r.forecast.noteRound(t.began.Mono, r.clock.Now().Mono)

	refused := false
	taken = asks[:0]
	for i, a := range asks {
		a.Call.Tentative = false
		a.Call.Hold = limiter.HoldID{}
		a.Call.Lapse = 0
		switch err := jobs[i].Err; {
		case err == nil && a.Admitted():
			a.Taken = true
			taken = append(taken, a)
		case err == nil, isRedirect(err): // only a share could have decided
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

func isRedirect(err error) bool {
	_, is := errors.AsType[*base.ElsewhereError](err)
	return is
}

// takeBack undoes tentative charges. Their results then show the counters without them.
func (t *transaction) takeBack(taken []*Ask) {
	r := t.router
	for _, a := range taken {
		a.Taken = false
	}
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
	r.DoEachBy(context.WithoutCancel(t.ctx), t.reserveBy(time.Now()), jobs)
	for i, a := range taken {
		if err := jobs[i].Err; err != nil {
			r.undoUnlessRefunded(latecall.Clone(a.Call), slices.Clone(a.Results), t.began, err)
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
		Op: limiter.Refund, Tentative: true, Hold: t.tentativeID,
		Subject: a.Call.Subject, Charges: slices.Clone(a.Call.Charges), Lease: a.Call.Lease, Receipt: a.Call.Receipt,
	}
	age := time.Duration(t.router.clock.Now().Mono - t.began.Mono)
	for i := range refund.Charges {
		// An owner without a record of the charge would refund other calls' units in place of expired ones.
		if a.Results[i].ResetAfter <= age {
			refund.Charges[i].Cost = 0
		}
	}
	return refund
}

// undoUnlessRefunded follows a refund that has failed with err. Once it is certain that the owner has not
// applied it, the charge is undone in the background.
func (r *Router) undoUnlessRefunded(charge *limiter.Call, results []limiter.Result, asked limiter.Instant, err error) {
	if late, is := errors.AsType[*latecall.Error](err); is {
		late.OnFinish(func() {
			if late.Refused {
				r.Undo(charge, results, asked)
			}
		})
	} else if isRedirect(err) || !leavesDoubt(err) {
		r.Undo(charge, results, asked)
	}
}
