package route

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/ops"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// confirmDivisor reserves a quarter of the time until the deadline for confirmations.
	confirmDivisor = 4
	// serialDivisor limits the holds that are made one by one to the first sixteenth of that time.
	serialDivisor = 16
	// lapseSlack is how long a hold outlives the check's deadline. A table's clock can be a
	// millisecond ahead, and a confirmation that is on time must still find the hold.
	lapseSlack = 5 * time.Millisecond
	// minContentionPause is the shortest pause before a contended call is retried.
	minContentionPause = time.Millisecond
)

// DoAll routes the asks to the owners of their subjects. Takes and Acquires are charged all or
// none; other calls are independent. All asks must have the same Op. DoAll returns by the
// deadline, with a result for every ask.
//
// Far from the limits, DoAll charges the owners at once (atonce.go).
//
// Otherwise it holds the Takes one after the other, in the order of [CompareCalls]. It charges the last one
// directly and then confirms the others concurrently. Acquires work the same way, with Occupy
// as the confirmation. The first denial cancels all holds, and the results show the counters
// after the cancellation. A call that is denied only because of other requests' holds is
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
// charges of the other calls are taken back as by [Router.Undo]. So are they if a hold
// has expired and its limits have no room left.
// Durable calls also count all or none if this node dies between them (joint.go).
// Ask.Taken marks the calls that may occupy slots, which the caller should release.
func (r *Router) DoAll(ctx context.Context, asks []Ask, instead func(i int)) {
	if len(asks) == 0 {
		return
	}
	t := &transaction{router: r, ctx: ctx, asks: asks, op: asks[0].Call.Op, began: r.clock.Now(), instead: instead}
	t.deadline = r.callDeadline(ctx, time.Time{}, t.began.Mono)
	defer t.returnTickets()
	for i := range asks {
		a := &asks[i]
		a.Err = nil
		a.Taken = false
		if a.Call.Stamp != nil && !hasTicket(a.Call) {
			t.stamped = append(t.stamped, a.Call)
		}
	}
	if !ops.Of(t.op).Charges {
		enforced, shadow := t.untaken()
		t.decideEach(append(enforced, shadow...), t.op, t.deadline)
		return
	}

	tentative := t.takeAtOnce()
	if len(tentative) > 0 {
		defer r.undecided.end(t.tentativeID)
	}
	if len(tentative) < len(asks) {
		t.takeRest(tentative)
	}
	for i := range asks {
		r.forecast.learn(&asks[i])
		c := asks[i].Call
		c.Op = t.op
		c.Hold = limiter.HoldID{}
		c.Lapse = 0
	}
}

// untaken returns the asks that are not charged yet.
func (t *transaction) untaken() (enforced, shadow []*Ask) {
	enforced = make([]*Ask, 0, len(t.asks))
	for i := range t.asks {
		switch a := &t.asks[i]; {
		case a.Taken:
		case a.Shadow:
			shadow = append(shadow, a)
		default:
			enforced = append(enforced, a)
		}
	}
	return enforced, shadow
}

// takeRest decides the asks other than the tentative ones, and takes those back if the request is denied.
func (t *transaction) takeRest(tentative []*Ask) {
	enforced, shadow := t.untaken()
	switch {
	case len(enforced) > 1:
		slices.SortFunc(enforced, compareAsks)
		t.holdAndTake(enforced)
	case len(tentative) > 0:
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
		a.Taken = true // it may have slots
	}
}

// reserveBy returns the deadline for a step that another may have to follow.
func (t *transaction) reserveBy(now time.Time) time.Time {
	return t.deadline.Add(-t.deadline.Sub(now) / confirmDivisor)
}

// transaction holds the state of one DoAll call.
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
	tentativeID limiter.HoldID
	// unanswered are the asks whose tentative charge or its refund has failed. Their owners may have
	// the charge, so they are left to their failure modes.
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

// holdAndTake holds every ask but the last in the given order, charges the last, and then
// confirms the holds. It cancels them at the first denial.
func (t *transaction) holdAndTake(order []*Ask) {
	last := len(order) - 1
	now := time.Now()
	serialUntil := now.Add(t.deadline.Sub(now) / serialDivisor)
	holdBy := t.reserveBy(now)
	if t.router.Immediate(t.asks) {
		// A batch decides such requests one after the other, so each only pauses once for a hold.
		setImmediate(order, true)
		defer setImmediate(order, false)
	}
	for i := 0; i <= last; {
		step := order[i : i+1]
		op := limiter.Hold
		if i == last {
			op = t.op
			t.join(order)
		} else if i > 0 && time.Now().After(serialUntil) {
			// Only slow requests overlap their holds, because a hold that follows a denied one
			// keeps units from other requests until it is canceled.
			step = untilCooldown(order[i:last])
		}
		step = t.reserve(step, op, holdBy)
		i += len(step)
		if slices.ContainsFunc(step, denied) {
			t.cancel(order[:i])
			t.decideEach(order[i:], limiter.Peek, t.deadline)
			return
		}
	}
	first := order[last].Call.Receipt.First(&order[last].Results[0]) // so that all attempts with one ID charge under one receipt
	for _, a := range order[:last] {
		a.Call.Receipt = first
	}
	t.confirm(order[:last])
	t.conclude(order)
}

func setImmediate(asks []*Ask, immediate bool) {
	for _, a := range asks {
		a.Call.Immediate = immediate
	}
}

// conclude follows the owners' last answers. It confirms what the failure modes hold of the joint, or
// takes back all asks if one was denied.
func (t *transaction) conclude(asks []*Ask) {
	t.joint.leaveOwners()
	_, held := splitByDecider(t.joint.asks)
	for len(held) > 0 && !slices.ContainsFunc(asks, denied) {
		t.fallBack(t.confirmOp(), held[0])
		held = held[1:]
	}
	if slices.ContainsFunc(asks, denied) {
		t.cancel(held)
		t.undo(slices.DeleteFunc(slices.Clone(asks), func(a *Ask) bool { return slices.Contains(held, a) }))
	}
}

// undo refunds the charges of a request that was denied at a confirmation.
func (t *transaction) undo(asks []*Ask) {
	for _, a := range asks {
		call := a.Call
		if a.Err != nil && call.Stamp != nil {
			// A void takes back the owner's attempt, and the durable share undoes its own part.
			call = withoutDurableCosts(call)
		}
		if a.Results[0].Source <= limiter.SourceShare {
			t.router.Undo(call, a.Results, t.began)
		}
	}
}

func withoutDurableCosts(call *limiter.Call) *limiter.Call {
	rest := *call
	rest.Stamp = nil
	rest.Charges = slices.Clone(call.Charges)
	for i, c := range rest.Charges {
		if c.Limit.Durable {
			rest.Charges[i].Cost = 0
		}
	}
	return &rest
}

// reserve makes holds or a charge, and returns the prefix of asks that it has decided.
//
// If only other requests' holds cause denials, it retries the first denied ask once. It cancels
// the holds after that ask beforehand, so that two requests never wait for each other. There
// is no retry if the failure mode decided one of those, because its decision is final.
func (t *transaction) reserve(asks []*Ask, op limiter.Op, deadline time.Time) []*Ask {
	began := time.Now()
	t.reserveOnce(asks, op, deadline)
	i := slices.IndexFunc(asks, denied)
	if i < 0 || slices.ContainsFunc(asks[i:], func(a *Ask) bool { return a.Err != nil || (denied(a) && !a.contended()) }) {
		return asks
	}
	took := time.Since(began)
	t.cancel(asks[i+1:])
	if t.pause(took, deadline) {
		t.reserveOnce(asks[i:i+1], op, deadline)
	}
	return asks[:i+1]
}

// reserveOnce makes one attempt at each hold or charge, and applies the failure mode if an
// owner does not decide.
func (t *transaction) reserveOnce(asks []*Ask, op limiter.Op, deadline time.Time) {
	if op == limiter.Hold {
		for _, a := range asks {
			t.prepareHold(a)
		}
	}
	t.decideEach(asks, op, deadline)
}

func (t *transaction) prepareHold(a *Ask) {
	a.Call.Op = limiter.Hold
	a.Call.Hold = token.RandomID[limiter.HoldID]()
	a.Call.Lapse = min(max(time.Until(t.deadline), 0)+lapseSlack, limiter.MaxLapse)
}

// pause waits as long as the last attempt took, so that other requests can finish their holds.
// It returns false if there is no time for the pause and another attempt, or if the context
// ends.
func (t *transaction) pause(took time.Duration, deadline time.Time) bool {
	took = max(took, minContentionPause)
	if time.Until(deadline) < 2*took {
		return false
	}
	timer := time.NewTimer(took)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-t.ctx.Done():
		return false
	}
}

// confirm turns the holds into charges or occupied slots. It ignores cancellation of the
// context, because the last call is already charged.
//
// After a stall or a failover a hold may be gone, and other requests may have taken its units. So
// a confirmation can be denied.
func (t *transaction) confirm(held []*Ask) {
	op := t.confirmOp()
	for _, a := range held {
		a.Taken = true
	}
	owners, modes := splitByDecider(held)
	modes = slices.DeleteFunc(modes, func(a *Ask) bool { return isJoined(a.Call) }) // see conclude
	t.fallBack(op, modes...)
	heldDelays := delays(owners)
	for _, a := range owners {
		a.Call.Recheck = true
	}
	failed := t.sendAll(context.WithoutCancel(t.ctx), owners, op, t.confirmDeadline())
	t.fallBack(t.op, failed...) // the owner may or may not have charged these
	for i, a := range owners {
		a.Call.Recheck = false
		if a.Err == nil && a.Admitted() {
			for j := range a.Results {
				a.Results[j].Delay = heldDelays[i][j]
			}
		}
	}
}

func (t *transaction) confirmOp() limiter.Op {
	if t.op == limiter.Acquire {
		return limiter.Occupy
	}
	return limiter.Confirm
}

// confirmDeadline returns the deadline for confirmations. If this node has stalled beyond the request's,
// they get new time. Otherwise none would be sent, and a share would admit the request although the
// owners are well and may have given its units to others.
func (t *transaction) confirmDeadline() time.Time {
	if now := time.Now(); now.After(t.deadline) {
		return now.Add(t.router.deadline / confirmDivisor)
	}
	return t.deadline
}

// cancel releases the holds of the asks that were admitted.
func (t *transaction) cancel(asks []*Ask) {
	held := slices.DeleteFunc(slices.Clone(asks), denied)
	owners, modes := splitByDecider(held)
	t.fallBack(limiter.Cancel, modes...)
	t.sendAll(context.WithoutCancel(t.ctx), owners, limiter.Cancel, t.deadline)
	for _, a := range held {
		for i := range a.Results { // the hold was admitted, whatever others have spent since
			r := &a.Results[i]
			r.Allowed = true
			r.Contended = false
			r.Cooling = false
			r.RetryAfter = 0
			r.Delay = 0
		}
		if a.Err != nil && !slices.Contains(modes, a) {
			a.Err = nil // the owner did decide; the hold lapses
		}
	}
}

// decideEach decides op for each ask independently, with the failure mode as the fallback.
func (t *transaction) decideEach(asks []*Ask, op limiter.Op, deadline time.Time) {
	for _, a := range asks {
		if len(t.asks) > 1 && a.Call.Stamp == nil {
			a.Call.FinalUpTo = t.router.undecided.finalUpTo()
		}
	}
	t.fallBack(op, t.sendAll(t.ctx, asks, op, deadline)...)
	for _, a := range asks {
		a.Call.FinalUpTo = limiter.HoldID{}
		a.Taken = op == t.op && (a.Err != nil || a.Admitted())
	}
}

// sendAll routes op for all asks concurrently. It returns the asks that failed, which have Err
// set and Results unchanged.
func (t *transaction) sendAll(ctx context.Context, asks []*Ask, op limiter.Op, deadline time.Time) (failed []*Ask) {
	var running []chan struct{}
	for i, a := range asks {
		a.Call.Op = op
		if slices.Contains(t.unanswered, a) {
			continue
		}
		if a.Call.Stamp != nil {
			t.router.IssueTicket(a.Call)
		}
		if i == len(asks)-1 || (t.router.immediate(a.Call) && !ops.Of(op).Occupies) {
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
	return r.local.Has(call.Subject) && !call.Conserve && !base.Durable(call)
}
