package waiter

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// trustedRetries bounds for how long an answer is relied on, as a multiple of the time that a retry takes.
// A caller with a longer wait asks the owner itself. If it has to retry, it holds up the queue for little of that wait.
const trustedRetries = 40

// outlook predicts from the owner's latest answer when a check will be admitted, if no other process uses
// the limits. It only times checks. If it is wrong, the owner denies them. The zero value predicts nothing.
//
// Its times are those at which a check is sent that nothing holds up. So it needs no clock but this
// process's, and a check that follows it may reach the owner late, but not early.
type outlook struct {
	// limits is the answer, and of identifies the limits of the request that got it.
	limits []policy.LimitResult
	of     limitsID
	// answered is when it arrived, and asked is one fastest round trip earlier.
	asked, answered time.Time
	// fastest is the shortest recent round trip, and measured is when that ended.
	fastest  time.Duration
	measured time.Time
}

// opening is the time from which the limits have room for a caller. The zero value means that this is not known.
type opening struct {
	at time.Time
	// pace is that of the bucket for which the caller has to wait, or zero if all had room when they answered.
	pace pace
	// lead is how much earlier the caller can check, because the owner will reserve its token.
	lead time.Duration
	// previous is when the latest check in flight began, or zero if there is none.
	previous time.Time
}

func (o opening) known() bool { return !o.at.IsZero() }

// update takes in the answer d to a check that was sent at the given time.
func (o *outlook) update(d *policy.Decision, of limitsID, sent time.Time) {
	if !d.Source.Whole() { // a share or a failure mode says nothing about the owner's counters
		*o = outlook{}
		return
	}
	now := time.Now()
	if took := now.Sub(sent); took <= o.fastest || now.Sub(o.measured) > o.trusted() {
		o.fastest = took
		o.measured = now
	}
	// A check may have waited for a client's next batch. If its answer counted from its sending, a check
	// that does not have to wait would be early. It would be denied, and those after it could pass it.
	asked := now.Add(-o.fastest)

	// Checks that were in flight together can be answered in any order. The one that the owner has
	// decided last shows the least room, and includes the charges of the others.
	// Equal times count as an overlap, because a clock can be too coarse to order them.
	overlapped := !sent.After(o.answered) && of == o.of
	if overlapped && o.hasLessRoomThan(d.Limits, asked) {
		return
	}
	o.limits = append(o.limits[:0], d.Limits...)
	o.of = of
	o.asked = asked
	o.answered = now
}

// hasLessRoomThan reports whether no limit has more room in o than in another answer.
func (o *outlook) hasLessRoomThan(other []policy.LimitResult, asked time.Time) bool {
	if len(other) != len(o.limits) {
		return false
	}
	for i := range other {
		ours, theirs := &o.limits[i], &other[i]
		hasMore := ours.Remaining > theirs.Remaining
		if ours.Algorithm.Properties().Bucket {
			hasMore = o.asked.Add(ours.ResetAfter).Before(asked.Add(theirs.ResetAfter))
		}
		if hasMore || (theirs.Cooling && !ours.Cooling) {
			return false
		}
	}
	return true
}

// opening returns when the limits have room for d, after the checks that are in flight.
//
// It assumes that the answer includes none of those. If it does, the opening is too late, but only until they are answered.
func (o *outlook) opening(d *demand, checking []*ticket) opening {
	hasUnknownCost := func(t *ticket) bool { return len(t.demand.costs) == 0 }
	if len(o.limits) == 0 || len(d.costs) == 0 || slices.ContainsFunc(checking, hasUnknownCost) {
		return opening{}
	}

	next := opening{at: o.asked}
	for i := range o.limits {
		at, known := o.roomAt(i, d, checking)
		if !known {
			return opening{}
		}
		if at.After(next.at) {
			next.at = at
			next.pace = bucketPace(o.limits, i, d.cost(i, len(o.limits)))
		}
	}
	if !o.isReliable(next.at, d) {
		return opening{}
	}

	if d.reservable && isOneTokenBucket(o.limits) {
		next.lead = leadAt(o.fastest)
	}
	if len(checking) > 0 {
		next.previous = checking[len(checking)-1].sent
	}
	return next
}

// roomAt is opening for limit i alone. Only a bucket's answer tells when it will have more room than it had.
func (o *outlook) roomAt(i int, d *demand, checking []*ticket) (at time.Time, known bool) {
	l, n := &o.limits[i], len(o.limits)
	cost := d.cost(i, n)
	switch {
	case l.Shadow:
		return o.asked, true
	case l.Cooling:
		return time.Time{}, false
	case l.Soft:
		return o.asked, true
	case !l.Algorithm.Properties().Bucket:
		left := l.Remaining
		for _, t := range checking {
			left -= min(t.demand.cost(i, n), left)
		}
		return o.asked, max(cost, 1) <= left
	case cost > l.Capacity || l.Limit <= 0 || l.ResetAfter < 0:
		return time.Time{}, false
	}

	full := o.asked.Add(l.ResetAfter)
	for _, t := range checking {
		full = later(full, t.sent) // a full bucket gains nothing until the check arrives
		full = full.Add(refillTime(l, t.demand.cost(i, n)))
	}
	return full.Add(-refillTime(l, l.Capacity-cost)), true
}

// isReliable reports whether a caller with the demand d can wait for an opening at the given time without asking the owner.
func (o *outlook) isReliable(at time.Time, d *demand) bool {
	at = later(at, time.Now())
	if at.Sub(o.answered) > o.trusted() {
		return false
	}
	if d.deadline.IsZero() {
		return true
	}
	// An admitted caller has been charged, so its delay must end before its deadline.
	queues := slices.ContainsFunc(o.limits, func(l policy.LimitResult) bool { return l.Algorithm.Properties().Queues })
	return reservationFits(at, d.deadline) && (!queues || anyDelayFits(o.limits, d.deadline.Sub(at)))
}

// trusted returns for how long an answer is relied on.
func (o *outlook) trusted() time.Duration {
	return min(trustedRetries*(o.fastest+minSleep), recheckInterval)
}

// expectsRoom reports whether a recent answer shows room for t in time, if the callers before it are left aside.
func (t *ticket) expectsRoom() bool {
	t.queues.mu.Lock()
	defer t.queues.mu.Unlock()
	o := &t.queue.outlook
	return o.of == t.demand.limits && o.opening(&t.demand, nil).known()
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
