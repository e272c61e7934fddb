package limiter

import "time"

// MaxPause is the longest [Pause].
const MaxPause = time.Hour

// A pause has the cell of a cooldown under a key of its own. So a node that does not know
// pauses still replicates, hands off and saves them.
const (
	pauseAlgorithm = TokenBucket | cooldownBit
	// pauseMark is the upper half of the key's hi. It tells a merge that a cell may be a pause.
	pauseMark = 0x70617573 // "paus" in ASCII
)

// pauseKey returns the key of the subject's pause.
func pauseKey(subject Subject) cellKey {
	return cellKey{hi: pauseMark<<32 | mix64(subject.Hi)>>32, lo: subject.Lo}
}

// Paused returns the time left in the subject's [Pause], or 0.
func (t *Table) Paused(now Instant, subject Subject) time.Duration {
	s := t.shardOf(subject)
	s.mu.Lock()
	defer s.mu.Unlock()

	now = t.advance(s, now.clamp())
	return s.pauseLeft(now, subject)
}

// hasPauses reports whether any subject of the shard may be paused.
func (s *shard) hasPauses(now Instant) bool { return now.Mono < s.pausedUntil }

// trackPause updates s.pausedUntil if e is a pause.
func (s *shard) trackPause(e *cell) {
	if e.algorithm() == pauseAlgorithm && e.id.hi>>32 == pauseMark {
		s.pausedUntil = max(s.pausedUntil, cooldownStateOf(e.state).end())
	}
}

// findPause returns the cell index of the subject's pause, or -1.
func (s *shard) findPause(subject Subject) int {
	return s.cells.find(pauseKey(subject), pauseAlgorithm)
}

// pauseLeft returns the time left in the subject's pause, or 0.
func (s *shard) pauseLeft(now Instant, subject Subject) time.Duration {
	if !s.hasPauses(now) {
		return 0
	}
	i := s.findPause(subject)
	if i < 0 {
		return 0
	}
	e := s.cells.at(i)
	return time.Duration(max(cooldownStateOf(e.state).end()-now.Mono, 0))
}

// pause starts or lengthens the subject's pause, and then peeks.
func (s *shard) pause(now Instant, call *Call, results []Result) error {
	if call.TTL > s.pauseLeft(now, call.Subject) {
		i := s.findPause(call.Subject)
		if i < 0 {
			l := call.banLabel(&call.Charges[0])
			if !s.makeRoomForOne(now, call.origin(), l) {
				return ErrFull
			}
			i = s.insert(pauseKey(call.Subject), pauseAlgorithm, call.origin(), l)
		}
		e := s.cells.at(i)
		e.state = cooldownState{began: now.Mono, longest: call.TTL}.state()
		e.expires = expiry(now.Mono, call.TTL)
		s.trackPause(e)
		s.markDirty(e)
	}

	s.peek(now, call, results)
	return nil
}

// applyPause turns r into a denial if the call's subject is paused, unless the call completes
// one that was already admitted.
func (s *shard) applyPause(now Instant, call *Call, r *Result) {
	left := s.pauseLeft(now, call.Subject)
	if left == 0 {
		return
	}
	if call.Op.asksAdmission() || call.Op == Peek || call.Op == Pause {
		r.denyFor(left)
	}
}
