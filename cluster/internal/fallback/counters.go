package fallback

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/countercall"
	"github.com/murmurate/murmurate/limiter"
)

// A plain counter has no limit to take a share of. A node that cannot reach its owner counts on
// from the last value that it knows. While the owner has yet to be told, that copy is a
// counter.Local among the pending keys. Afterwards it stays in the share's table until it
// expires, so that an owner which is always late does not restart the count at every pass.

// update decides an Update from this node's copy of the counter.
func (s *Share) update(call *limiter.Call, results []limiter.Result, timedOut timeout) {
	s.noteUse(limiter.Take)
	s.change(call.Subject, timedOut, func(local *counter.Local, now int64) {
		for i := range call.Counter {
			results[i] = countercall.Answer(local.Apply(call.Counter[i], now, timedOut != timeout{}), limiter.SourceShare)
		}
	})
}

// change runs edit on the copy of a counter, which is pending from then on if it has changed.
func (s *Share) change(subject limiter.Subject, timedOut timeout, edit func(local *counter.Local, now int64)) {
	p := s.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	now := s.clock.Now()
	key, known := p.keys[subject]
	if !known {
		key.counter = new(s.loadCopy(now, subject))
	}
	edit(key.counter, now.Wall)
	switch {
	case !key.counter.Changed():
		return
	case known:
	case len(p.keys) >= maxPending: // the owner never hears of it
		s.storeCopy(now, subject, key.counter.Get(now.Wall))
		return
	default:
		p.count(subject, false, 1)
	}
	if timedOut.at.After(key.timedOut.at) {
		key.timedOut = timedOut
	}
	p.keys[subject] = key
	p.numKeys.Store(int64(len(p.keys)))
	base.Signal(p.wake)
}

// learnCounter takes in what the owner or a replica has of a counter.
func (s *Share) learnCounter(subject limiter.Subject, answer *limiter.Result) {
	p := s.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	now, theirs := s.clock.Now(), countercall.Result(answer)
	if local := p.keys[subject].counter; local != nil {
		local.Refresh(theirs, now.Wall)
		return
	}
	if len(p.keys) >= maxPending { // the copy may have additions that nobody else knows
		local := s.loadCopy(now, subject)
		local.Refresh(theirs, now.Wall)
		theirs = local.Get(now.Wall)
	}
	s.storeCopy(now, subject, theirs)
}

func (s *Share) loadCopy(now limiter.Instant, subject limiter.Subject) counter.Local {
	var answer [1]limiter.Result
	_ = s.table.Look(now, countercall.Get(subject, limiter.ForCheck), answer[:]) // the call is valid
	return counter.NewLocal(countercall.Result(&answer[0]), now.Wall)
}

// storeCopy keeps a counter's value. One without an expiry is kept only briefly, because the
// owner's may get one at any moment.
func (s *Share) storeCopy(now limiter.Instant, subject limiter.Subject, c counter.Result) {
	op := counter.Op{Kind: counter.Set, Value: c.Value, Expiry: counter.Expiry{When: counter.After, Millis: c.TTL}}
	if c.TTL == counter.NoExpiry {
		op.Expiry, op.MaxLife = counter.Expiry{When: counter.Never}, estimateTTL.Milliseconds()
	}
	call := countercall.New(subject, []counter.Op{op})
	_ = s.table.Do(now, &call, make([]limiter.Result, 1)) // without room, counting starts from 0
}

// Updated is told of an Update that has been decided. If an expiry has found no counter, the
// additions that create it may still be here or on their way, so the expiry must follow them.
func (s *Share) Updated(j *limiter.Job) {
	for i := range j.Call.Counter {
		op, r := &j.Call.Counter[i], &j.Results[i]
		if op.Kind != counter.Expire || countercall.Result(r).Existed || j.Call.Purpose != limiter.ForCheck {
			continue
		}
		if status := s.Status(); status.InUse || status.Pending > 0 {
			s.change(j.Call.Subject, timeout{}, func(local *counter.Local, now int64) { local.NoteExpiry(op, now) })
		}
	}
}

// takeCounter removes the pending usage of a plain counter and returns the call that charges it,
// or nil. delivered is asked whether the owner has applied what it did not answer in time. The
// call counts as pending until it is passed to done.
func (s *Share) takeCounter(subject limiter.Subject, delivered func(timeout) bool) *usageCall {
	p := s.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	now, key := s.clock.Now(), p.keys[subject]
	if key.counter == nil {
		return nil
	}
	s.storeCopy(now, subject, key.counter.Get(now.Wall))
	op, due := key.counter.Pending(now.Wall, delivered(key.timedOut))
	if p.forget(subject); !due {
		return nil
	}
	p.count(subject, false, 1)
	u := &usageCall{Call: countercall.New(subject, []counter.Op{op}), taken: now, lifetimes: []time.Duration{resendFor}}
	u.Charges = slices.Clone(u.Charges) // trim writes to them
	return u
}

// applyCounter charges the pending usage of a plain counter to the table that now has it, and
// reports whether subject is one.
func (p *pendingUsage) applyCounter(now limiter.Instant, subject limiter.Subject, table *limiter.Table) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	local := p.keys[subject].counter
	if local == nil {
		return false
	}
	op, due := local.Pending(now.Wall, false)
	call := countercall.New(subject, []counter.Op{op})
	if !due || table.Do(now, &call, make([]limiter.Result, 1)) == nil {
		p.forget(subject)
	}
	return true
}

// forget drops a plain counter from the pending keys. The caller holds mu.
func (p *pendingUsage) forget(subject limiter.Subject) {
	delete(p.keys, subject)
	p.count(subject, false, -1)
	p.numKeys.Store(int64(len(p.keys)))
}

// dropExpiredCounters makes room during a long outage. Until room is short they stay, because
// the owner may still need their expiry.
func (p *pendingUsage) dropExpiredCounters() {
	if p.numKeys.Load() < maxPending {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.clock.Now().Wall
	for subject, key := range p.keys {
		if key.counter != nil && key.counter.Get(now).TTL == counter.Missing {
			p.forget(subject)
		}
	}
}
