package waiter

import (
	"context"
	"hash/maphash"
	"math"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The Python package's _fairness.py has the same constants, so that its waiters can share a bucket with these.
const (
	// oldestAge is the number of turns after which a waiter no longer gives way to anybody.
	oldestAge = 64
	// justServed is the age below which a waiter cannot have missed a turn.
	justServed = 1.5
	// probeEvery is how often a waiter that wins every turn gives way, to find out whether others wait.
	probeEvery = 8
	// maxSpread bounds the time over which the waiters for one turn spread their checks.
	maxSpread = 100 * time.Millisecond
	// maxStandings bounds how many queues a scheduler remembers.
	maxStandings = 4096
)

// pace describes an empty bucket. The zero value stands for any other state or limit.
type pace struct {
	// turn is the time in which the bucket regains the cost of one request.
	turn time.Duration
	// spare is how long a turn can go unclaimed before the bucket is full, and wastes its rate.
	spare time.Duration
	// fast is set if the turns are so short that callers reserve them (reserve.go).
	fast bool
}

// paceOf returns the pace of the slowest bucket of d that has no room for the request.
func (w *waiter) paceOf(d *policy.Decision) (slowest pace) {
	if !d.Source.Whole() || d.Cooling {
		return pace{}
	}
	for i := range d.Limits {
		l := &d.Limits[i]
		cost := w.costIn(d, i)
		isEmpty := l.Remaining < cost && cost <= l.Capacity
		if !l.Algorithm.Properties().Bucket || !isEmpty || l.Shadow {
			continue
		}
		if p := bucketPace(d.Limits, i, cost); p.turn > slowest.turn {
			slowest = p
		}
	}
	return slowest
}

// bucketPace returns the pace of requests with the given cost at the bucket limits[i].
func bucketPace(limits []policy.LimitResult, i int, cost int64) pace {
	l := &limits[i]
	turn := refillTime(l, cost)
	return pace{turn: turn, spare: refillTime(l, l.Capacity-cost), fast: turn <= timing.FastTurn && isOneTokenBucket(limits)}
}

// spread returns the time over which the waiters for one turn spread their checks. A longer one
// outweighs more jitter in the network, but a bucket without spare room loses that part of its rate.
func (p pace) spread() time.Duration {
	free := min(p.spare, p.turn) / 10 * 3 // so that the longest deferral ends before the next turn begins
	return min(max(free, p.turn/9), maxSpread)
}

// standing is what a scheduler knows of its part of one bucket.
type standing struct {
	pace pace
	// since is when it was last served, or else when it began to wait.
	since time.Time
	// streak counts the turns that it has won since it last missed one.
	streak int
}

// seemsAlone reports whether it has won its latest turn at once, and is not due to look for others.
func (s *standing) seemsAlone() bool { return s.streak%probeEvery != 0 }

// age returns the number of turns from s.since to at.
func (s *standing) age(at time.Time) float64 {
	return float64(at.Sub(s.since)) / float64(s.pace.turn)
}

// deferral returns how long to leave a turn that begins at the given time to those who have waited longer.
func (s *standing) deferral(at time.Time) time.Duration {
	if s.pace.turn == 0 || s.seemsAlone() {
		return 0
	}
	age := s.age(at)
	if age < justServed {
		return 2 * s.pace.spread()
	}
	// Each doubling of the age gains the same lead, so the order is equally firm among few waiters and many.
	part := 1 - math.Log2(age)/math.Log2(oldestAge)
	return time.Duration(max(part, 0) * float64(s.pace.spread()))
}

// giveWayFirst lets the others go before the first check, and returns the peek that it made, if any.
// Without it, a caller whose work lasts a whole number of turns would always come back while the
// others give way, and take their turn.
func (w *waiter) giveWayFirst(ctx context.Context) (policy.Decision, error) {
	w.sent = time.Now()
	wait := w.deferralWithin(ctx, w.sent)
	if wait == 0 {
		return policy.Decision{}, nil
	}
	d := w.peek(ctx)
	if d.Allowed {
		w.waited = true
		return d, w.scheduler.sleep(ctx, wait-time.Since(w.sent))
	}
	if w.paceOf(&d).turn == 0 { // the check finds out what else is wrong
		return d, nil
	}
	err := giveUpErr(ctx, &d)
	if err == nil {
		err = w.awaitRetry(ctx, &d)
	}
	return d, err
}

// untilCheck returns how long to sleep before the check for the opening o.
func (w *waiter) untilCheck(ctx context.Context, o opening) time.Duration {
	if o.pace.turn == 0 {
		return 0
	}
	w.standing.pace = o.pace
	w.standing.since = later(w.standing.since, o.previous) // the checks in flight are turns of this scheduler too
	w.turnBegins = o.at

	// At a fast bucket, the order of the reservations divides the turns.
	reservesFastTurn := o.pace.fast && o.lead > 0
	if deferral := w.deferralWithin(ctx, o.at); deferral > 0 && !reservesFastTurn {
		return time.Until(o.at) + deferral
	}
	return time.Until(o.at) - o.lead
}

// untilRetry returns how long to sleep after d, which answers the latest check or peek.
func (w *waiter) untilRetry(ctx context.Context, d *policy.Decision) time.Duration {
	p := w.paceOf(d)
	_, needsSlot := minWait(d)
	waitsForBucket := p.turn != 0 && !needsSlot && d.RetryAfter != limiter.Never
	if !waitsForBucket {
		return retryAfter(d)
	}
	// The next check takes as long to reach the owner as this one did. So if the wait counts from
	// the sending, near and far waiters arrive together, and only their deferrals decide.
	turnBegins := w.sent.Add(d.RetryAfter)
	w.standing.pace = p
	// A long wait is no proof of other waiters, because the caller's own debt can cause it. It only
	// confirms those that it has met before.
	wasTaken := !w.turnBegins.IsZero() && turnBegins.Sub(w.turnBegins) > p.turn/2
	stillShared := !w.standing.seemsAlone() && w.standing.age(turnBegins) >= justServed
	// An owner declines to reserve a token that is due soon only for the sake of a caller that polls.
	wasDeclined := w.askedToReserve && w.ticket.demand.reservable && p.fast && d.RetryAfter <= timing.MaxReservation
	if wasTaken || stillShared || wasDeclined {
		w.missedATurn = true
		w.standing.streak = 0
	}
	w.turnBegins = turnBegins

	// After a shorter wait than this, the owner has declined to reserve, and the waiter takes turns as for a slow bucket.
	if d.RetryAfter > timing.MaxReservation && w.reserves(ctx) {
		w.outbid++
		return time.Until(turnBegins) - headStart(w.outbid)
	}
	return time.Until(turnBegins) + w.deferralWithin(ctx, turnBegins)
}

// deferralWithin returns the deferral for a turn that begins at the given time, or 0 if ctx ends too soon for it.
func (w *waiter) deferralWithin(ctx context.Context, at time.Time) time.Duration {
	wait := w.standing.deferral(at)
	if end, hasDeadline := ctx.Deadline(); hasDeadline && end.Sub(at) < 2*wait {
		return 0
	}
	return wait
}

// noteAdmission updates the scheduler's standing after the admission d.
func (w *waiter) noteAdmission(d *policy.Decision) {
	if w.request.Peek {
		return
	}
	s := w.standing
	if p := w.paceOf(d); p.turn > 0 {
		s.pace = p
	} else if w.turnBegins.IsZero() {
		// The request has waited for no bucket, and none is empty now, so there is enough for everybody.
		w.scheduler.standings.forget(w.queue)
		return
	}
	if !w.missedATurn {
		s.streak++
	}
	s.since = w.sent
	if isOneTokenBucket(d.Limits) {
		s.since = w.sent.Add(d.Delay)
	}
	w.scheduler.standings.set(w.queue, s)
}

// standings remembers the standing of each queue between calls. If it is full, it forgets an arbitrary
// queue, which then competes as a newcomer. The zero value is empty.
type standings struct {
	mu     sync.Mutex
	byHash map[uint64]standing // hashed, because keys can be long
}

var hashSeed = maphash.MakeSeed()

// get returns the standing of a queue, or that of a newcomer.
func (t *standings) get(key queueKey) standing {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s, known := t.byHash[maphash.Comparable(hashSeed, key)]; known {
		return s
	}
	return standing{since: time.Now(), streak: 1}
}

func (t *standings) set(key queueKey, s standing) {
	hash := maphash.Comparable(hashSeed, key)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byHash == nil {
		t.byHash = make(map[uint64]standing)
	}
	if _, known := t.byHash[hash]; !known && len(t.byHash) >= maxStandings {
		t.forgetAnyLocked()
	}
	t.byHash[hash] = s
}

// forgetAnyLocked makes room for one queue.
func (t *standings) forgetAnyLocked() {
	for hash := range t.byHash {
		delete(t.byHash, hash)
		return
	}
}

func (t *standings) forget(key queueKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byHash, maphash.Comparable(hashSeed, key))
}
