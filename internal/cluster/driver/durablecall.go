package driver

import (
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// durableCall is a call with a durable limit. Its units are reserved on disk first, and only
// then does the table decide it. So a call that the disk fails has changed no limit, receipt,
// slot or cooldown, and has denied no other call. If the disks already cover the units, the
// call waits for nothing.
//
// A hold keeps its reservation until it ends. Confirming it then needs no write,
// so the disk cannot fail a request after another policy has charged it.
//
// Except for wait and confirmRest, its methods need the ledger's lock.
type durableCall struct {
	markWriter
	call    *limiter.Call
	results []limiter.Result

	reserved []reservation
	// tentative are the call records that were stored with the reservations.
	tentative []limiter.CounterID
	// inLedger is set while the reservations are in the ledger's accounts.
	inLedger bool
	// term is the partition's term when the reservations were made. A new term invalidates them.
	term uint64

	// writes are the journal and replica writes that the call waits for.
	writes []base.Kept
	// previous is closed when the subject's previous call has been decided, and turn when this
	// one has. Each is nil unless two calls wait.
	previous, turn chan struct{}
	lapse          *time.Timer // ends an open hold
}

// reservation is one call's part of an account.
type reservation struct {
	id    limiter.CounterID
	units int64
	count int64 // see advanceBasis
	// mark is what the disks were told to hold. The reservation ends with its window.
	mark limiter.Window
}

// doDurable is Do for a call with a durable limit.
func (o *Owner) doDurable(call *limiter.Call, results []limiter.Result) (base.Kept, error) {
	c := durableCall{markWriter: o.lockMarks(ring.Partition(call.Subject.Point())), call: call, results: results}
	l := c.ledger
	c.reserved = l.scratch[:0]
	c.endHold()
	previous := l.last[call.Subject]
	stored, decided, err := c.step(previous != nil)
	if l.scratch = c.reserved; err == nil && !decided {
		defer l.mu.Unlock()
		return c.queue(previous), nil
	}
	if l.mu.Unlock(); err != nil {
		return nil, err
	}
	return joinWrites(stored, c.confirmRest()), nil
}

// queue puts a copy of c behind the subject's previous call, which may be nil. It returns a
// function that waits for the writes and then decides the call.
func (c *durableCall) queue(previous *durableCall) base.Kept {
	w := &struct {
		durableCall
		once sync.Once
		err  error
	}{durableCall: *c}
	w.call, w.reserved = latecall.Clone(c.call), slices.Clone(c.reserved)
	if previous != nil {
		previous.turn = make(chan struct{})
		w.previous = previous.turn
	}
	c.ledger.last[c.call.Subject] = &w.durableCall
	return func(within time.Duration) error {
		w.once.Do(func() {
			deadline := time.Now().Add(within)
			var stored base.Kept
			if stored, w.err = w.wait(deadline); w.err != nil {
				return
			}
			if rest := joinWrites(stored, w.confirmRest()); rest != nil {
				w.err = rest(time.Until(deadline))
			}
		})
		return w.err
	}
}

// confirmRest has the replicas confirm what the marks do not cover; see Owner.confirmRest.
// If the call is undone, the record of its ID is deleted too.
func (c *durableCall) confirmRest() base.Kept {
	o, p := c.owner, c.partition
	confirmed := o.confirmRest(c.call, c.results)
	if confirmed == nil || c.call.ID == (limiter.CallID{}) {
		return confirmed
	}
	undone := &limiter.Call{Op: limiter.Refund, Subject: c.call.Subject, ID: c.call.ID}
	return func(within time.Duration) error {
		err := confirmed(within)
		if err != nil {
			m := o.lockMarks(p)
			defer m.ledger.mu.Unlock()
			m.storeRecords(undone)
		}
		return err
	}
}

// wait decides the call once its writes are on disk. Calls that wait are decided in order of
// arrival as far as their deadlines allow. stored waits for the writes that follow the decision.
func (c *durableCall) wait(deadline time.Time) (stored base.Kept, err error) {
	err = waitAll(c.writes, deadline)
	if err == nil && c.previous != nil {
		timer := time.NewTimer(time.Until(deadline))
		select {
		case <-c.previous:
		case <-timer.C:
		}
		timer.Stop()
	}
	l := c.owner.lockMarks(c.partition).ledger
	defer l.mu.Unlock()
	for decided := false; err == nil && !decided; {
		if stored, decided, err = c.step(false); err == nil && !decided {
			l.mu.Unlock()
			err = waitAll(c.writes, deadline)
			c.owner.lockMarks(c.partition)
		}
	}
	if err != nil {
		c.release()
		if d := c.owner.driver; errors.Is(err, errUnconfirmed) && d.recentlyChanged() {
			err = d.tryAgain() // the standby may have been replaced
		}
	}
	if l.last[c.call.Subject] == c {
		delete(l.last, c.call.Subject)
	} else if c.turn != nil {
		close(c.turn)
	}
	return stored, err
}

// step decides the call if the disks have what it would charge. stored then waits for the writes
// that follow a decision. Otherwise step leaves in c.writes what to wait for. queued says that
// earlier calls are waiting. After an error the call has no reservations.
func (c *durableCall) step(queued bool) (stored base.Kept, decided bool, err error) {
	o := c.owner
	if o.keepsRecordsOf(c.call) && c.beginGroup() {
		defer c.endGroup()
	}
	for {
		now := o.clock.Now()
		var decision ownership.Decision
		if decision, err = o.authorizeDurable(now, c.partition, c.call); err != nil {
			c.release()
			return nil, false, err
		}
		o.resume(now, c.call)
		c.recall(now, c.call)
		if c.term != decision.Write.Term || now.Wall >= c.until() {
			c.release()
			if c.term = decision.Write.Term; !c.reserve(now, queued) {
				c.addToLedger()
				return nil, false, nil
			}
		}
		err = o.table.DoReserved(now, c.until(), c.call, c.results)
		markActing(&decision, c.results)
		if err == nil {
			stored = c.storeRecords(c.call) // first, or afterDecision would withdraw them
		}
		c.afterDecision(err == nil && !slices.ContainsFunc(c.results, base.Denied))
		switch {
		case err == nil:
			return joinWrites(stored, c.lowerMarks(now)), true, nil
		case errors.Is(err, limiter.ErrElsewhere):
			return nil, false, o.handedOffError()
		case !errors.Is(err, limiter.ErrNotReserved):
			return nil, false, err
		}
	}
}

// until is when the first reservation expires, by Instant.Wall.
func (c *durableCall) until() int64 {
	if len(c.reserved) == 0 {
		return math.MinInt64
	}
	until := int64(math.MaxInt64)
	for i := range c.reserved {
		until = min(until, c.reserved[i].mark.End)
	}
	return until
}

// reserve raises the marks by what the call would charge, and reports whether the disks have them.
func (c *durableCall) reserve(now limiter.Instant, queued bool) (covered bool) {
	c.writes = nil
	needs := c.owner.table.Preview(now, c.call, c.results)
	records := c.previewRecords(now, needs)
	if queued && (slices.ContainsFunc(needs, c.blockedByReservations) || c.repeatsUndecided(records)) {
		return false
	}
	simple := c.call.Op == limiter.Take
	for _, need := range needs {
		charge := &c.call.Charges[need.Charge]
		r := reservation{id: charge.ID(c.call.Subject), units: need.Units, count: advanceBasis(charge.Limit), mark: need.Window}
		a := c.ledger.accounts[r.id]
		if need.Window.Used == 0 && a.mark.End > now.Wall {
			r.mark.End = a.mark.End // calls that open a window together agree on its end
		}
		r.mark.Used += a.reserved + r.units
		c.reserved, c.writes = append(c.reserved, r), c.raise(c.writes, r.id, r.mark, r.count)
		simple = simple && need.Window.Used > 0 && a.reserved == 0
	}
	if len(c.writes) > 0 { // otherwise the call is decided within this group
		c.storeTentative(now, records)
	}
	if !simple {
		c.addToLedger()
	}
	return len(c.writes) == 0
}

// blockedByReservations reports whether need exceeds the limit once the reservations of earlier
// calls are counted. The call will be denied unless they fail, so it writes nothing yet.
func (c *durableCall) blockedByReservations(need limiter.Reservation) bool {
	if op := c.call.Op; op != limiter.Take && op != limiter.Acquire && op != limiter.Hold {
		return false
	}
	charge := &c.call.Charges[need.Charge]
	return !charge.Limit.Soft && need.Window.Used+c.ledger.accounts[charge.ID(c.call.Subject)].reserved+need.Units > charge.Limit.Count
}

// addToLedger adds the reservations to the ledger's accounts, unless they are there already. A Take
// skips this if it is admitted without waiting, and its counters are in use and have no other
// reservations: its marks then equal the new counts.
func (c *durableCall) addToLedger() {
	if c.inLedger {
		return
	}
	c.inLedger = true
	for _, r := range c.reserved {
		c.ledger.set(r.id, account{c.ledger.accounts[r.id].reserved + r.units, r.mark})
	}
}

// afterDecision ends the reservations of a call that the table has seen, or keeps them for its hold.
func (c *durableCall) afterDecision(admitted bool) {
	switch {
	case admitted && c.call.Op == limiter.Hold:
		c.openHold()
	case admitted && !c.inLedger:
		c.reserved = c.reserved[:0]
	default:
		c.release()
	}
}

// release ends the call's reservations, and lowers the marks by the units that were not charged. It
// withdraws the records that are still tentative, and does not wait for any of those writes.
func (c *durableCall) release() {
	if len(c.tentative) > 0 && c.beginGroup() {
		defer c.endGroup()
	}
	for _, id := range c.tentative {
		c.withdraw(id)
	}
	if len(c.reserved) > 0 {
		c.addToLedger()
	}
	for _, r := range c.reserved {
		a := c.ledger.accounts[r.id]
		a.reserved -= r.units
		switch w := a.coveringMark(c.owner.table.Window(r.id), c.owner.clock.Now()); {
		case !c.owns():
		case w.Used < a.mark.Used:
			a.mark = w
			c.lower(r.id, w, r.count)
		case w != a.mark: // a window that opens with its first charge ends a little later than reserved
			a.mark = w
			c.raise(nil, r.id, w, r.count)
		}
		c.ledger.set(r.id, a)
	}
	c.reserved, c.tentative, c.inLedger = c.reserved[:0], nil, false
}

// lowerMarks tells the disks what a reset, a settlement or a refund took off the counters.
// Only a reset fails with the write: at worst, a crash leaves a refund charged.
func (c *durableCall) lowerMarks(now limiter.Instant) base.Kept {
	var writes []base.Kept
	call := c.call
	for i := range call.Charges {
		charge := &call.Charges[i]
		lowers := call.Op == limiter.Reset || call.Op == limiter.Refund || call.Op == limiter.Settle && charge.Cost < call.Charged
		if !lowers || !charge.Limit.Durable {
			continue
		}
		id := charge.ID(call.Subject)
		if c.forReset = call.Op == limiter.Reset; c.forReset {
			c.voidCharges(id)
		}
		a := c.ledger.accounts[id]
		a.mark = a.coveringMark(c.owner.table.Window(id), now)
		c.ledger.set(id, a)
		switch untagged, lowered := c.lowerUntagged(id, a.mark), c.lower(id, a.mark, advanceBasis(charge.Limit)); call.Op {
		case limiter.Reset:
			writes = append(writes, untagged, lowered)
		case limiter.Settle:
			writes = append(writes, bestEffort(lowered))
		default:
		}
	}
	return joinWrites(writes...)
}

// openHold keeps the reservations until the hold ends or lapses.
func (c *durableCall) openHold() {
	l, key := c.ledger, holdKey{c.call.Subject, c.call.Hold}
	hold := &durableCall{markWriter: c.markWriter, reserved: slices.Clone(c.reserved), tentative: c.tentative, inLedger: true, term: c.term}
	l.holds[key], c.reserved, c.tentative, c.inLedger = hold, c.reserved[:0], nil, false
	hold.lapse = time.AfterFunc(c.call.Lapse, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.holds[key] == hold {
			delete(l.holds, key)
		}
		hold.release()
	})
}

// endHold takes over the reservations of the hold that the call ends, if any.
func (c *durableCall) endHold() {
	if !c.call.Op.OfHold() || c.call.Op == limiter.Hold {
		return
	}
	key := holdKey{c.call.Subject, c.call.Hold}
	if hold := c.ledger.holds[key]; hold != nil {
		hold.lapse.Stop()
		delete(c.ledger.holds, key)
		c.reserved, c.inLedger, c.term, hold.reserved = hold.reserved, true, hold.term, nil
		c.tentative, hold.tentative = hold.tentative, nil
	}
}

// authorizeDurable is authorize for a durable call, which also needs a journal.
func (o *Owner) authorizeDurable(now limiter.Instant, p int, call *limiter.Call) (decision ownership.Decision, err error) {
	if d := o.driver; d != nil {
		decision, err = o.authorize(d.published.Load(), p, ownership.Durable, now, call)
	}
	if err == nil && o.journal == nil {
		err = errNoJournal
	}
	return decision, err
}
