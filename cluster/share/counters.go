package share

import (
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// A plain counter has no limit to take a share of. A node that cannot reach its owner counts on
// from the last value that it knows. While the owner has yet to be told, that copy is a
// keyspace.LocalCounter in the pending usage. Afterwards it stays in the share's table until it
// expires, so that an owner which is always late does not restart the count at every pass.

// update decides an Update from this node's copy of the counter. unsure is as for [Share.Do].
func (s *Share) update(call *limiter.Call, results []limiter.Result, unsure bool) {
	for i := range results {
		results[i] = limiter.Result{Allowed: true, Source: limiter.SourceShare}
	}
	if s.isValue(call.Subject) {
		for i := range call.Counter {
			call.Counter[i].Result = keyspace.CounterResult{NeedsProgram: true}
		}
		return
	}

	s.noteUse(limiter.Take)
	s.editCounter(call, func(local *keyspace.LocalCounter, now int64) {
		s.denials.raiseCopy(call.Subject, local, now)
		for i := range call.Counter {
			op := &call.Counter[i]
			op.Result = local.Apply(*op, now, unsure)
		}
	})
}

// undoUpdate is [Share.Undo] for an Update. Only additions need it: other operations can be
// applied twice.
func (s *Share) undoUpdate(call *limiter.Call, asked limiter.Instant) {
	s.editCounter(call, func(local *keyspace.LocalCounter, now int64) {
		for _, op := range call.Counter {
			local.Discount(op, op.Result, asked.Wall, now)
		}
	})
}

// editCounter runs edit on this node's copy of call's counter. A changed copy becomes pending
// usage, if there is room for that.
func (s *Share) editCounter(call *limiter.Call, edit func(local *keyspace.LocalCounter, now int64)) {
	subject := call.Subject
	s.pending.edit(subject, func(a *account, now limiter.Instant) {
		a.group = groupOf(call)
		if a.counter != nil {
			edit(a.counter, now.Wall)
			return
		}

		local := s.loadCopyLocked(now, subject)
		edit(&local, now.Wall)
		switch {
		case !local.Changed(): // a read leaves nothing to reconcile
		case !s.pending.size.Admits(a.group, maxPending): // the owner never hears of it
			s.storeCopy(now, a.group, subject, local.Get(now.Wall))
		default:
			a.counter = &local
		}
	})
}

// learnCounter updates this node's copy of a plain counter from an owner's or replica's answer,
// which is the Result of the call's first operation.
func (s *Share) learnCounter(call *limiter.Call) {
	subject := call.Subject
	theirs := call.Counter[0].Result
	if theirs.NeedsProgram {
		s.noteValue(subject)
		return
	}

	l := s.pending
	l.mu.Lock()
	defer l.mu.Unlock()
	now := s.clock.Now()
	s.denials.refuteCounter(subject, theirs.Value, now.Mono-replicaLag)
	if local := l.accounts[subject].counter; local != nil {
		local.Refresh(theirs, now.Wall)
		return
	}
	if l.size.Total() >= maxPending { // the copy may have additions that nobody else knows
		local := s.loadCopyLocked(now, subject)
		local.Refresh(theirs, now.Wall)
		theirs = local.Get(now.Wall)
	}
	s.storeCopy(now, groupOf(call), subject, theirs) // a copy keeps a higher origin
}

// loadCopyLocked returns the copy of a counter that the share's table has. It needs s.pending.mu.
func (s *Share) loadCopyLocked(now limiter.Instant, subject limiter.Subject) keyspace.LocalCounter {
	get := s.pending.getOp[:]
	call := limiter.NewUpdate(limiter.OriginRedis, subject, get)
	var results [1]limiter.Result
	_ = s.table.Look(now, &call, results[:]) // the call is valid
	return keyspace.NewLocalCounter(get[0].Result, now.Wall)
}

// storeCopy keeps a counter's value. One without an expiry is kept only briefly, because the
// owner's may get one at any moment.
func (s *Share) storeCopy(now limiter.Instant, g group, subject limiter.Subject, c keyspace.CounterResult) {
	op := keyspace.CounterOp{Kind: keyspace.OpSet, Value: c.Value, Expiry: keyspace.Expiry{When: keyspace.ExpireAfter, Millis: c.TTL}}
	if c.TTL == keyspace.NoExpiry {
		op.Expiry = keyspace.Expiry{When: keyspace.ExpireNever}
		op.MaxLife = estimateTTL.Milliseconds()
	}
	call := g.update(subject, op)
	_ = s.table.Do(now, &call, make([]limiter.Result, 1)) // without room, counting starts from 0
}

// Updated is called after an Update is decided. If an Expire found no counter, the additions that
// create it may still be pending or in flight, so Updated records the expiry to follow them.
// After an Execute, it drops the copies that an outage has left.
func (s *Share) Updated(j *limiter.Job) {
	if j.Call.Op == limiter.Execute {
		s.dropCopies(j.Call.Subject)
	}
	for i := range j.Call.Counter {
		op := &j.Call.Counter[i]
		foundNothing := !op.Result.Existed && !op.Result.NeedsProgram
		if op.Kind != keyspace.OpExpire || !foundNothing || j.Call.Purpose != limiter.ForCheck {
			continue
		}
		if status := s.Status(); status.InUse || status.Pending > 0 {
			s.editCounter(j.Call, func(local *keyspace.LocalCounter, now int64) { local.NoteExpiry(op, now) })
		}
	}
}
