package route

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/limiter"
)

// Near its limits, a request first reserves its units with holds, and confirms them only once every
// owner has admitted it. A hold expires by itself, so one whose node dies charges nothing.

const (
	// serialDivisor limits the holds that are made one by one to the first sixteenth of the time
	// until the deadline.
	serialDivisor = 16
	// lapseSlack is how long a hold outlives the check's deadline. A table's clock can be a
	// millisecond ahead, and a confirmation that is on time must still find the hold.
	lapseSlack = 5 * time.Millisecond
	// minContentionPause is the shortest pause before a contended call is retried.
	minContentionPause = time.Millisecond
)

// holdAndTake holds every ask but the last in the given order, charges the last, and then
// confirms the holds. It cancels them at the first denial.
func (t *transaction) holdAndTake(order []*Ask) {
	last := len(order) - 1
	now := time.Now()
	serialUntil := now.Add(t.deadline.Sub(now) / serialDivisor)
	holdBy := t.reserveBy(now)
	if t.router.Immediate(t.asks) {
		// A batch decides local requests one after the other. If each waited for other nodes to end
		// their holds, the waits would add up. So each gets only the one pause in reserve.
		setImmediate(order, true)
		defer setImmediate(order, false)
	}

	for i := 0; i <= last; {
		step := order[i : i+1]
		op := limiter.Hold
		if i == last {
			// All other asks are held, so this one decides the request and needs no hold.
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
			// The remaining asks are only read, so that the caller gets results for them too.
			t.cancel(order[:i])
			t.decideEach(order[i:], limiter.Peek, t.deadline)
			return
		}
	}

	// If the request repeats an ID, the last owner has named the receipt of the first attempt. The
	// other owners must charge under that receipt too, because the caller will settle it.
	charged := order[last]
	firstReceipt := charged.Call.Receipt.First(&charged.Results[0])
	for _, a := range order[:last] {
		a.Call.Receipt = firstReceipt
	}

	t.confirm(order[:last])
	t.conclude(order)
}

func setImmediate(asks []*Ask, immediate bool) {
	for _, a := range asks {
		a.Call.Immediate = immediate
	}
}

// conclude runs once the owners have answered the last charge and the confirmations. It confirms the
// joined asks that their failure modes still hold. If any ask was denied, it takes all of them back.
// See [joint] for what joined asks are, and for the order in which they must be stored.
func (t *transaction) conclude(asks []*Ask) {
	t.joint.finishSending()

	// A share can deny its confirmation too, so each one is tested before the next is made.
	_, held := splitByDecider(t.joint.asks)
	for len(held) > 0 && !slices.ContainsFunc(asks, denied) {
		t.fallBack(t.confirmOp(), held[0])
		held = held[1:]
	}
	if slices.ContainsFunc(asks, denied) {
		t.cancel(held)
		charged := slices.DeleteFunc(slices.Clone(asks), func(a *Ask) bool { return slices.Contains(held, a) })
		t.undo(charged)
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
		counted := a.Results[0].Source <= limiter.SourceShare // it has not failed open or closed
		if counted {
			t.router.Undo(call, a.Results, t.began)
		}
	}
}

// withoutDurableCosts returns a copy of call that has no stamp, and a cost of 0 for each durable limit.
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
	firstDenied := slices.IndexFunc(asks, denied)
	if firstDenied < 0 || slices.ContainsFunc(asks[firstDenied:], rulesOutRetry) {
		return asks
	}

	took := time.Since(began)
	t.cancel(asks[firstDenied+1:])
	if t.pause(took, deadline) {
		t.reserveOnce(asks[firstDenied:firstDenied+1], op, deadline)
	}
	return asks[:firstDenied+1]
}

// rulesOutRetry reports whether the failure mode has decided a, or its owner would deny it even
// without the holds of other requests.
func rulesOutRetry(a *Ask) bool {
	return a.Err != nil || (denied(a) && !a.contended())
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

// prepareHold turns a's call into a new hold, which expires just after the request's deadline.
func (t *transaction) prepareHold(a *Ask) {
	a.Call.Op = limiter.Hold
	a.Call.Hold = token.RandomID[limiter.HoldID]()
	timeLeft := max(time.Until(t.deadline), 0)
	a.Call.Lapse = min(timeLeft+lapseSlack, limiter.MaxLapse)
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

	// A share must store joined asks after all owners have answered, so conclude confirms those.
	modes = slices.DeleteFunc(modes, func(a *Ask) bool { return isJoined(a.Call) })
	t.fallBack(op, modes...)

	// Only a hold reports a Delay, and the confirmation is about to overwrite its results.
	heldDelays := delays(owners)
	for _, a := range owners {
		a.Call.Recheck = true
	}
	failed := t.sendAll(context.WithoutCancel(t.ctx), owners, op, t.confirmDeadline())

	// The failure mode has no hold to confirm for these asks, so it decides them as new charges.
	// Their owners may have charged them too.
	t.fallBack(t.op, failed...)

	for i, a := range owners {
		a.Call.Recheck = false
		if a.Err == nil && a.Admitted() {
			for j := range a.Results {
				a.Results[j].Delay = heldDelays[i][j]
			}
		}
	}
}

// confirmOp returns the operation that completes a hold of this transaction.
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
		// A Cancel answers like a Peek, and denies if others have used up the limit since the hold.
		// The caller must not take this ask for the one that denied the request.
		for i := range a.Results {
			r := &a.Results[i]
			r.Allowed = true
			r.Contended = false
			r.Cooling = false
			r.RetryAfter = 0
			r.Delay = 0
		}
		if a.Err != nil && !slices.Contains(modes, a) {
			// Only the cancellation has failed. The owner did decide the ask, and the hold will expire.
			a.Err = nil
		}
	}
}
