package share

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Wake implements [Source].
func (s *Share) Wake() <-chan struct{} { return s.pending.wake }

// Pass implements [Source]. It repeats the unanswered calls and then sends the pending usage.
func (s *Share) Pass(ctx context.Context, r Sender) {
	s.outbox.mu.Lock()
	defer s.outbox.mu.Unlock()

	// The unanswered calls go first, because they block the new batches of their sequences.
	s.resend(ctx, r)
	s.pending.dropExpired()
	s.sendUnapplied(ctx, r)
	s.sendPending(ctx, r)
	s.save(ctx)
	if invariants.Enabled {
		s.outbox.checkInvariants()
	}

	if s.pending.total.Load() > 0 {
		cluster.Signal(s.pending.wake)
	}
}

// resend repeats the unanswered calls, and drops those that have expired.
func (s *Share) resend(ctx context.Context, r Sender) {
	for batch := range slices.Chunk(s.outbox.drain(), BatchSize) {
		var due []*usageCall
		now := s.clock.Now()
		for _, u := range batch {
			left := u.trim(now)
			switch {
			case left <= 0:
				s.pending.done(u)
			case left < SendTimeout: // it could arrive in the next window
				s.outbox.keep(u)
			case s.awaitsMerge(&u.Call):
				s.outbox.keep(u)
			default:
				due = append(due, u)
			}
		}
		s.send(ctx, r, due)
	}
}

// sendPending makes one pass over the pending keys. A batch has the keys of one owner, so
// that an owner that does not answer delays no other.
func (s *Share) sendPending(ctx context.Context, r Sender) {
	v := s.view()
	byOwner := make(map[string][]limiter.Subject)
	for _, subject := range s.pending.subjects() {
		owner := v.OwnerID(subject)
		byOwner[owner] = append(byOwner[owner], subject)
	}

	// Calls to an unreachable owner can fail at once. The pauses bound the rate of such failures.
	failedSincePause := 0
	for _, subjects := range byOwner {
		for batch := range slices.Chunk(subjects, BatchSize) {
			if failedSincePause >= BatchSize {
				failedSincePause = 0
				DeliveryPause(ctx)
			}
			if ctx.Err() != nil {
				return
			}

			failed := s.sendBatch(ctx, r, batch)
			failedSincePause += failed
			if failed == len(batch) {
				break // the owner is still unreachable
			}
		}
	}
}

// sendBatch sends the pending usage of those keys whose owners count by the whole limit,
// and returns how many keys failed.
func (s *Share) sendBatch(ctx context.Context, r Sender, subjects []limiter.Subject) (failed int) {
	peeks := s.pending.peeks(subjects)
	pendingKeys := len(peeks)
	peeks = slices.DeleteFunc(peeks, func(j limiter.Job) bool { return s.outbox.blocked[sequenceOf(j.Call)] })
	failed = pendingKeys - len(peeks)

	// Usage that has been sent must be kept apart under its number until it is answered. So a peek
	// first finds out whether the owner is back. Until then, the usage goes on adding up in its accounts.
	r.DoEachBy(ctx, time.Time{}, peeks)

	var calls []*usageCall
	batch := s.outbox.numbers.NewBatch()
	for _, peek := range peeks {
		ownerIsBack := peek.Err == nil && peek.Results[0].Source.Whole()
		if !ownerIsBack || s.awaitsMerge(peek.Call) {
			failed++
			continue
		}
		for _, u := range s.take(peek.Call.Subject) {
			// The peek names the sequence, which is known to be unblocked: the key may have
			// become conserved since.
			u.number(batch, sequenceOf(peek.Call))
			calls = append(calls, u)
		}
	}

	s.noteNumbered(ctx, calls)
	failed += s.send(ctx, r, calls)
	return min(failed, len(subjects)) // a key can have several calls
}

// sendUnapplied sends the calls that [Share.Apply] could not charge.
func (s *Share) sendUnapplied(ctx context.Context, r Sender) {
	calls := s.pending.takeUnapplied(s.outbox.blocked)
	batch := s.outbox.numbers.NewBatch()
	for _, u := range calls {
		u.number(batch, sequenceOf(&u.Call))
	}
	s.send(ctx, r, calls)
}

// awaitsMerge reports whether a call's usage must wait until the owner has merged this
// node's counters. A merge keeps only the higher count, so it would hide usage that
// arrived first. Conserved usage never waits, because the merge can be waiting for it.
func (s *Share) awaitsMerge(call *limiter.Call) bool {
	core := s.core.Load()
	return core != nil && !call.Conserve && (*core).Unmerged(ring.Partition(call.Subject.Point()))
}

// send sends numbered calls. It keeps those that must be sent again in the outbox, and returns how
// many they are.
func (s *Share) send(ctx context.Context, r Sender, calls []*usageCall) (failed int) {
	jobs := make([]limiter.Job, len(calls))
	for i, u := range calls {
		jobs[i] = newJob(&u.Call)
	}
	Send(ctx, r, jobs)

	for i, u := range calls {
		err := jobs[i].Err
		if u.Op == limiter.Update && err == nil {
			s.learnCounter(&u.Call)
		}
		if err == nil || u.isDroppedAfter(err) {
			s.pending.done(u)
		} else {
			s.outbox.keep(u)
			failed++
		}
	}
	return failed
}

// isDroppedAfter reports whether u is given up when it fails with err. That applies to available
// usage that a full table refuses.
func (u *usageCall) isDroppedAfter(err error) bool {
	return !u.Conserve && errors.Is(err, limiter.ErrFull)
}

// newJob marks call as [limiter.ForReconcile], and returns a job for it.
func newJob(call *limiter.Call) limiter.Job {
	call.Purpose = limiter.ForReconcile
	return limiter.Job{Call: call, Results: make([]limiter.Result, len(call.Charges))}
}
