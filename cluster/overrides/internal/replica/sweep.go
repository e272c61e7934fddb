package replica

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// TombstoneLife is how long a tombstone is kept, and for how much running time a dormant record is.
	TombstoneLife = 24 * time.Hour
	// MaxTombstones bounds the number of tombstones, and that of dormant records. Beyond it, the oldest are
	// deleted early.
	MaxTombstones = 20_000
	// MaxEndedRanges bounds the ranges of ended serial numbers in the same way. Each override in force
	// can split a range, so it is twice their maximum.
	MaxEndedRanges = 40_000
	// SweepInterval is the longest time between sweeps, and bounds how late a tombstone is deleted.
	SweepInterval = time.Minute
)

// afterTrimming is how many entries stay of a table that has exceeded its bound. Trimming sorts the table, so
// it should not be needed again soon.
func afterTrimming(bound int) int { return bound * 7 / 8 }

// SweepDue returns when Sweep should be called next. That can be in the past.
func (r *Replica) SweepDue(now time.Duration) time.Duration {
	overfull := max(r.tally[tombstone], r.tally[dormant]) > MaxTombstones || r.ended.count > MaxEndedRanges
	if overfull {
		return now
	}
	return r.sweepAt
}

// Sweep ends the overrides that have expired, and deletes what need not be remembered any longer.
func (r *Replica) Sweep(now time.Duration) {
	r.sweepAt = now + SweepInterval
	var due []limiter.Subject
	for subject, held := range r.records {
		switch {
		case held.state == inForce && held.expires > now:
			r.sweepAt = min(r.sweepAt, held.expires)
		case held.state == inForce, now-held.since >= TombstoneLife:
			due = append(due, subject)
		}
	}

	slices.SortFunc(due, compareSubjects)
	for _, subject := range due {
		if r.records[subject].state == inForce {
			r.expire(subject, now)
		} else {
			r.forget(subject)
		}
	}

	r.forgetOldest(tombstone)
	r.forgetOldest(dormant)
	if r.ended.count > MaxEndedRanges {
		r.markRangesUnsaved(r.ended.forgetOldest(afterTrimming(MaxEndedRanges))...)
	}
	if now-r.dormantSavedAt >= dormantSaveInterval {
		r.MarkDormantUnsaved()
	}
	r.endStep()
}

// expire ends an override whose time is up.
func (r *Replica) expire(subject limiter.Subject, now time.Duration) {
	expired := *r.records[subject]
	expired.value = nil
	if expired.estimated {
		expired.state = dormant
		expired.since = now
		r.hold(subject, &expired)
		r.passOnCounter(expired.counter)
		return
	}

	// The tombstone is not logged, because each peer expires its own copy.
	expired.state = tombstone
	expired.since = expired.expires
	r.retire(subject, expired.counter)
	r.hold(subject, &expired)
	r.markUnsaved(subject)
}

// forget deletes a tombstone or a dormant record.
func (r *Replica) forget(subject limiter.Subject) {
	r.passOnCounter(r.records[subject].counter)
	r.drop(subject)
}

// forgetOldest deletes the oldest records in a state, if there are too many.
func (r *Replica) forgetOldest(s state) {
	if r.tally[s] <= MaxTombstones {
		return
	}
	subjects := r.subjectsWhere(func(_ limiter.Subject, held *record) bool { return held.state == s })
	slices.SortStableFunc(subjects, func(a, b limiter.Subject) int {
		return cmp.Compare(r.records[a].since, r.records[b].since)
	})
	for _, subject := range subjects[:len(subjects)-afterTrimming(MaxTombstones)] {
		r.forget(subject)
	}
}
