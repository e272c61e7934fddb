package driver

import (
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/ownership"
	"github.com/murmurate/murmurate/internal/latecall"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// stagedCall is a call with a durable limit. Its units are reserved on disk
// first, and only then does the table decide it. So a call that the disk fails
// has changed no limit, receipt, slot or cool-down, and has denied no other call.
//
// A hold keeps its reservation until it ends. Confirming it then needs no write,
// so the disk cannot fail a request after another policy has charged it.
//
// Except for wait and confirmRest, its methods need ledger.mu.
type stagedCall struct {
	owner   *Owner
	ledger  *ledger
	call    *limiter.Call
	results []limiter.Result

	reserved []reservation
	// term is the partition's when they were made. They are void in another.
	term  uint64
	lapse *time.Timer // ends an open hold
}

// reservation is one call's part of an account.
type reservation struct {
	id    limiter.CounterID
	units int64
	count int64 // of the limit
	end   int64 // of the window in which it is valid
}

// doDurable is Do for a call with a durable limit.
func (o *Owner) doDurable(call *limiter.Call, results []limiter.Result) (base.Kept, error) {
	l := o.ledgerOf(call.Subject)
	l.lock()
	defer l.mu.Unlock()
	if o.takeCovered(l, call, results) {
		if call.Receipt == (limiter.ReceiptID{}) {
			return o.confirmRest(call, results), nil
		}
		return all(o.storeRecords(call), o.confirmRest(call, results)), nil
	}
	s := &stagedCall{owner: o, ledger: l, call: call, results: results}
	s.endHold()
	previous := l.last[call.Subject]
	writes, decided, err := s.step(previous != nil)
	switch {
	case err != nil:
		return nil, err
	case decided:
		return all(o.storeRecords(call), s.lower(), s.confirmRest()), nil
	}
	s.call = latecall.Clone(call)
	turn := make(chan struct{})
	l.last[call.Subject] = turn
	var once struct {
		sync.Once
		err error
	}
	return func(within time.Duration) error {
		once.Do(func() {
			deadline := time.Now().Add(within)
			var stored base.Kept
			if stored, once.err = s.wait(deadline, writes, previous, turn); once.err != nil {
				return
			}
			if rest := all(stored, s.confirmRest()); rest != nil {
				once.err = rest(time.Until(deadline))
			}
		})
		return once.err
	}, nil
}

// confirmRest is Owner.confirmRest. If that undoes the call, the record of its ID is deleted too.
func (s *stagedCall) confirmRest() base.Kept {
	confirmed := s.owner.confirmRest(s.call, s.results)
	if confirmed == nil || s.call.ID == (limiter.CallID{}) {
		return confirmed
	}
	undone := &limiter.Call{Op: limiter.Refund, Subject: s.call.Subject, ID: s.call.ID}
	return func(within time.Duration) error {
		err := confirmed(within)
		if err != nil {
			s.ledger.lock()
			defer s.ledger.mu.Unlock()
			s.owner.storeRecords(undone)
		}
		return err
	}
}

// wait decides the call once its writes are on disk, and closes turn. Calls that
// wait are decided in order of arrival as far as their deadlines allow. stored waits
// for the call's records.
func (s *stagedCall) wait(deadline time.Time, writes []base.Kept, previous, turn chan struct{}) (stored base.Kept, err error) {
	err = waitAll(writes, deadline)
	if err == nil && previous != nil {
		timer := time.NewTimer(time.Until(deadline))
		select {
		case <-previous:
		case <-timer.C:
		}
		timer.Stop()
	}
	l := s.ledger
	l.lock()
	defer l.mu.Unlock()
	for decided := false; err == nil && !decided; {
		if writes, decided, err = s.step(false); len(writes) > 0 {
			l.mu.Unlock()
			err = waitAll(writes, deadline)
			l.lock()
		}
	}
	if err == nil {
		stored = all(s.owner.storeRecords(s.call), s.lower())
	} else {
		s.release(false)
		if d := s.owner.driver; errors.Is(err, errUnconfirmed) && d.disturbed() {
			err = d.tryAgain() // the standby may have been replaced
		}
	}
	if l.last[s.call.Subject] == turn {
		delete(l.last, s.call.Subject)
	}
	close(turn)
	return stored, err
}

// step decides the call if the disk has what it would charge. Otherwise it
// returns the writes to wait for. queued says that earlier calls are waiting.
// After an error the call has no reservations.
func (s *stagedCall) step(queued bool) (writes []base.Kept, decided bool, err error) {
	o := s.owner
	for {
		now := o.clock.Now()
		var decision ownership.Decision
		if decision, err = o.admitDurable(now, s.call); err == nil {
			if s.term != decision.Write.Term {
				s.release(false)
				s.term = decision.Write.Term
			}
			o.resume(now, s.call)
			o.recall(now, s.call)
			err = o.table.DoReserved(now, s.until(), s.call, s.results)
			markActing(&decision, s.results)
		}
		admitted := err == nil && !slices.ContainsFunc(s.results, base.Denied)
		if admitted && s.call.Op == limiter.Hold {
			s.openHold()
		} else {
			s.release(admitted && s.call.Op != limiter.Cancel)
		}
		if errors.Is(err, limiter.ErrElsewhere) {
			err = o.handedOff()
		}
		if !errors.Is(err, limiter.ErrNotReserved) {
			return nil, err == nil, err
		}
		needs := o.table.Preview(now, s.call, s.results)
		if queued && slices.ContainsFunc(needs, s.outbid) {
			return nil, false, nil
		}
		for _, need := range needs {
			if write := s.reserve(now, need); write != nil {
				writes = append(writes, write)
			}
		}
		if len(writes) > 0 {
			return writes, false, nil
		}
	}
}

// until is when the first reservation expires, by Instant.Wall.
func (s *stagedCall) until() int64 {
	if len(s.reserved) == 0 {
		return math.MinInt64
	}
	until := int64(math.MaxInt64)
	for _, r := range s.reserved {
		until = min(until, r.end)
	}
	return until
}

// outbid reports whether earlier calls have reserved the units that this one
// needs. It will be denied unless they fail, so it writes nothing yet.
func (s *stagedCall) outbid(need limiter.Reservation) bool {
	if op := s.call.Op; op != limiter.Take && op != limiter.Acquire && op != limiter.Hold {
		return false
	}
	c := &s.call.Charges[need.Charge]
	return need.Window.Used+s.ledger.accounts[c.ID(s.call.Subject)].reserved+need.Units > c.Limit.Count
}

// reserve adds need to its account. It returns nil if the disk covers it already.
func (s *stagedCall) reserve(now limiter.Instant, need limiter.Reservation) base.Kept {
	c := &s.call.Charges[need.Charge]
	id := c.ID(s.call.Subject)
	a := s.ledger.accounts[id]
	if need.Window.Used == 0 && a.charged.End > now.Wall {
		need.Window.End = a.charged.End // calls that open a window together agree on its end
	}
	a.charged = need.Window
	a.reserved += need.Units
	s.ledger.set(id, a)
	s.reserved = append(s.reserved, reservation{id, need.Units, c.Limit.Count, a.charged.End})
	return s.owner.keep(id, a.total(), c.Limit.Count)
}

// release ends the call's reservations. What was not charged leaves the disk
// with the next write.
func (s *stagedCall) release(charged bool) {
	for _, r := range s.reserved {
		a := s.ledger.accounts[r.id]
		before := a.total()
		if a.reserved -= r.units; charged {
			a.charged.Used += r.units
		}
		a = s.refresh(r.id, a)
		switch after := a.total(); {
		case after.Used < before.Used:
			s.owner.lower(r.id, a.total, r.count)
		case after != before: // a window that opens with its first charge ends a little later than reserved
			s.owner.keep(r.id, after, r.count)
		}
	}
	s.reserved = nil
}

// refresh updates an account from the table, unless its counter was handed off.
func (s *stagedCall) refresh(id limiter.CounterID, a account) account {
	o := s.owner
	switch w := o.table.Window(id); {
	case !o.Has(id.Subject):
	case w.Used > 0 && w.End > o.clock.Now().Wall:
		a.charged = w
	default:
		a.charged.Used = 0
	}
	s.ledger.set(id, a)
	return a
}

// lower tells the journal what a reset, a settlement or a refund took off the counters.
// Only a reset fails with the write: at worst, a crash leaves a refund charged.
func (s *stagedCall) lower() base.Kept {
	var writes []base.Kept
	o, call := s.owner, s.call
	for i := range call.Charges {
		c := &call.Charges[i]
		lowers := call.Op == limiter.Reset || call.Op == limiter.Refund || call.Op == limiter.Settle && c.Cost < call.Charged
		if !c.Limit.Durable || !lowers {
			continue
		}
		id := c.ID(call.Subject)
		s.refresh(id, s.ledger.accounts[id])
		read := s.ledger.reader(o.table, id)
		untagged := o.lowerUntagged(id, read)
		switch call.Op {
		case limiter.Reset:
			o.voidCharges(id)
			writes = append(writes, untagged, o.lower(id, read, c.Limit.Count))
		case limiter.Settle:
			writes = append(writes, bestEffort(o.lower(id, read, c.Limit.Count)))
		default:
			o.lowerSoon(id, read, c.Limit.Count)
		}
	}
	return all(writes...)
}

// openHold keeps the reservations until the hold ends or lapses.
func (s *stagedCall) openHold() {
	l, key := s.ledger, holdKey{s.call.Subject, s.call.Hold}
	l.holds[key] = s
	s.lapse = time.AfterFunc(s.call.Lapse, func() {
		l.lock()
		defer l.mu.Unlock()
		delete(l.holds, key)
		s.release(false)
	})
}

// endHold takes over the reservations of the hold that the call ends, if any.
func (s *stagedCall) endHold() {
	key := holdKey{s.call.Subject, s.call.Hold}
	hold := s.ledger.holds[key]
	if hold == nil || !s.call.Op.OfHold() || s.call.Op == limiter.Hold {
		return
	}
	hold.lapse.Stop()
	delete(s.ledger.holds, key)
	s.reserved, s.term, hold.reserved = hold.reserved, hold.term, nil
}

// admitDurable returns why this node may not decide a durable call at now.
func (o *Owner) admitDurable(now limiter.Instant, call *limiter.Call) (decision ownership.Decision, err error) {
	if d, p := o.driver, ring.Partition(call.Subject.Point()); d != nil {
		r, at := d.published.Load(), ownership.Time(now.Mono)
		if r != nil {
			decision = r.Decide(p, ownership.Durable, at)
		}
		switch {
		case decision.Mode == ownership.Full:
			d.ensureOpen(o.table, p)
		case decision.Mode == ownership.Redirect || r == nil || !r.IsVoter():
			return decision, d.elsewhere(r, p, call, decision)
		case d.worthWaiting(call):
			return decision, d.tryAgain()
		case r.HasLease(ownership.Primary, at):
			return decision, errGap
		default:
			return decision, errNoQuorum
		}
	}
	if o.journal == nil {
		return decision, errNoJournal
	}
	return decision, nil
}

func (o *Owner) ledgerOf(subject limiter.Subject) *ledger {
	return &o.ledgers[subject.Hi%ledgerStripes]
}
