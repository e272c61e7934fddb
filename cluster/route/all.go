package route

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
)

// confirmDivisor reserves a quarter of the time until the deadline for confirmations.
const confirmDivisor = 4

// DoAll routes the asks to the owners of their subjects. Takes and Acquires are charged all or
// none; other calls are independent. All asks must have the same Op. DoAll waits as long as
// [Router.Do], and returns a result for every ask.
//
// Far from the limits, DoAll charges the owners at once (atonce.go).
//
// Otherwise it holds the Takes one after the other, in the order of [CompareCalls] (holds.go). It
// charges the last one directly and then confirms the others concurrently. Acquires work the same
// way, with Occupy as the confirmation. The first denial cancels all holds, and the results show the
// counters after the cancellation. A call that is denied only because of other requests' holds is
// retried once. A single call needs no hold. Shadow calls come last.
//
// If the owners are slow, the remaining holds are made concurrently, so that the wait does not
// grow with the number of asks.
//
// If an owner does not decide a call, for any reason, DoAll sets Err and calls instead(i),
// which applies the policy's failure mode. It must fill the Results of asks[i] for the call's
// current Op, or deny. If it admits a hold, it is called again to confirm or cancel the hold.
// Calls to instead do not overlap.
//
// Each subject is charged at most once, and none is charged if a hold is denied. If the last
// Take or a confirmation gets no answer, instead is called with a Take. If it denies, the
// charges of the other calls are taken back as by [Router.Undo]. The same happens if a hold has
// expired and its limits have no room left. Durable calls count all or none even if this node
// dies between them (joint.go).
//
// Ask.Taken marks the calls that may occupy slots, which the caller should release.
func (r *Router) DoAll(ctx context.Context, asks []Ask, instead func(i int)) {
	r.DoAllBy(ctx, time.Time{}, asks, instead)
}

// DoAllBy is like DoAll, but a nonzero deadline replaces the router's.
func (r *Router) DoAllBy(ctx context.Context, deadline time.Time, asks []Ask, instead func(i int)) {
	if len(asks) == 0 {
		return
	}

	t := &transaction{
		router:  r,
		ctx:     ctx,
		asks:    asks,
		op:      asks[0].Call.Op,
		began:   r.clock.Now(),
		instead: instead,
	}

	t.deadline = r.callDeadline(ctx, deadline, t.began.Mono)
	defer t.returnTickets()
	for i := range asks {
		a := &asks[i]
		a.Err = nil
		a.Taken = false

		// A ticket that the caller has issued is the caller's to return.
		if a.Call.Stamp != nil && !hasTicket(a.Call) {
			t.stamped = append(t.stamped, a.Call)
		}
	}

	if !t.op.Properties().Charges {
		enforced, shadow := t.untaken()
		t.decideEach(append(enforced, shadow...), t.op, t.deadline)
		return
	}

	tentative := t.takeAtOnce()
	if len(tentative) > 0 {
		// takeRest may still take these charges back, so owners must not yet hear that they are final.
		defer r.undecided.end(t.tentativeID)
	}
	if len(tentative) < len(asks) {
		t.takeRest(tentative)
	}
	if invariants.Enabled {
		t.checkInvariants()
	}

	for i := range asks {
		r.forecast.learn(&asks[i])

		// The call still describes its last step, and the caller may use it again, as for Undo.
		call := asks[i].Call
		call.Op = t.op
		call.Hold = limiter.HoldID{}
		call.Lapse = 0
	}
}

// untaken returns the asks that are not charged yet.
func (t *transaction) untaken() (enforced, shadow []*Ask) {
	enforced = make([]*Ask, 0, len(t.asks))
	for i := range t.asks {
		switch a := &t.asks[i]; {
		case a.Taken: // charged tentatively
		case a.Shadow:
			shadow = append(shadow, a)
		default:
			enforced = append(enforced, a)
		}
	}
	return enforced, shadow
}

// takeRest decides the asks that were not charged tentatively. If they deny the request, it takes
// the tentative charges back.
func (t *transaction) takeRest(tentative []*Ask) {
	enforced, shadow := t.untaken()
	switch {
	case len(enforced) > 1:
		slices.SortFunc(enforced, compareAsks)
		t.holdAndTake(enforced)
	case len(tentative) > 0:
		// One ask needs no hold, but its denial must leave time to refund the tentative charges.
		t.reserve(enforced, t.op, t.reserveBy(time.Now()))
	default:
		t.decideEach(enforced, t.op, t.deadline)
	}

	admitted := !slices.ContainsFunc(enforced, denied)
	t.endJoint(admitted)
	if admitted {
		t.decideEach(shadow, t.op, t.deadline)
		return
	}

	t.takeBack(tentative)
	for _, a := range tentative {
		a.Err = nil // its owner did decide, even if the refund has failed
	}
	t.decideEach(shadow, limiter.Peek, t.deadline)
	for _, a := range t.unanswered {
		a.Taken = true // the owner may have given it slots, which the caller must release
	}
}

// reserveBy returns the deadline for a hold or a tentative charge. It is earlier than the request's,
// which leaves time for the confirmation or refund.
func (t *transaction) reserveBy(now time.Time) time.Time {
	return t.deadline.Add(-t.deadline.Sub(now) / confirmDivisor)
}

// transaction holds the state of one DoAll call. Only that call's goroutine changes it; a goroutine
// of sendAll writes only to its own ask.
//
// Invariants:
//
//   - unanswered is empty unless the request has tried tentative charges, and so has a tentativeID.
//   - Every call in stamped keeps its stamp, although it may lose its ticket.
//   - Those of [joint].
type transaction struct {
	router   *Router
	ctx      context.Context
	asks     []Ask
	op       limiter.Op // the caller's Op
	began    limiter.Instant
	deadline time.Time
	instead  func(i int)
	// stamped holds the calls whose tickets the transaction returns.
	stamped []*limiter.Call
	joint   joint

	// tentativeID identifies the request's tentative charges.
	tentativeID limiter.TentativeID
	// unanswered holds the asks whose tentative charge or its refund has failed. Their owners may have
	// the charge, so these asks are not sent again, and their failure modes decide them.
	unanswered []*Ask
}

// returnTickets ends the transaction. Until then, any of its charges may have to be voided.
func (t *transaction) returnTickets() {
	for _, call := range t.stamped {
		t.router.ReturnTicket(call)
	}
}

// fallBack lets the failure mode decide op for each of asks, which point into t.asks.
func (t *transaction) fallBack(op limiter.Op, asks ...*Ask) {
	for _, a := range asks {
		a.Call.Op = op
		if !isJoined(a.Call) {
			t.router.ReturnTicket(a.Call) // what a share admits is an independent call
		} else if op == t.op {
			t.prepareHold(a) // the share must not store it before the other owners have answered
		}
		for i := range t.asks {
			if &t.asks[i] == a {
				t.instead(i)
				break
			}
		}
	}
}

// decideEach decides op for each ask independently, with the failure mode as the fallback.
func (t *transaction) decideEach(asks []*Ask, op limiter.Op, deadline time.Time) {
	for _, a := range asks {
		if len(t.asks) > 1 && a.Call.Stamp == nil {
			// Near a limit, the owner would otherwise wait for this node's earlier tentative charges.
			a.Call.FinalUpTo = t.router.undecided.finalUpTo()
		}
	}

	failed := t.sendAll(t.ctx, asks, op, deadline)
	t.fallBack(op, failed...)

	for _, a := range asks {
		a.Call.FinalUpTo = limiter.TentativeID{}
		mayHaveCounted := a.Err != nil || a.Admitted()
		a.Taken = op == t.op && mayHaveCounted
	}
}

// sendAll routes op for all asks concurrently. It returns the asks that failed, which have Err
// set and Results unchanged.
func (t *transaction) sendAll(ctx context.Context, asks []*Ask, op limiter.Op, deadline time.Time) (failed []*Ask) {
	var running []chan struct{}
	for i, a := range asks {
		a.Call.Op = op
		if slices.Contains(t.unanswered, a) {
			continue // a second call could charge it twice; its Err is still set
		}
		if a.Call.Stamp != nil {
			// If DoBy issued the ticket, it would also return it, and the charge could not be voided.
			t.router.IssueTicket(a.Call)
		}

		// A call needs no goroutine if no other follows it, or if it will not wait. One that occupies
		// slots waits for the standby even if it is local.
		isLast := i == len(asks)-1
		if isLast || (t.router.immediate(a.Call) && !op.Properties().Occupies) {
			a.Err = t.router.DoBy(ctx, deadline, a.Call, a.Results)
			continue
		}
		done := make(chan struct{})
		running = append(running, done)
		go func() {
			defer close(done)
			a.Err = t.router.DoBy(ctx, deadline, a.Call, a.Results)
		}()
	}

	for _, done := range running {
		<-done
	}
	for _, a := range asks {
		t.joint.noteAttempt(a)
		if a.Err != nil {
			failed = append(failed, a)
		}
	}
	return failed
}

// Immediate reports whether DoAll could currently decide asks without waiting for another member
// or a disk. It does not account for an Acquire, which also waits for the standby.
func (r *Router) Immediate(asks []Ask) bool {
	return !slices.ContainsFunc(asks, func(a Ask) bool { return !r.immediate(a.Call) })
}

// immediate is Immediate for one call.
func (r *Router) immediate(call *limiter.Call) bool {
	return r.local.Has(call.Subject) && !call.Conserve && !cluster.Durable(call)
}
