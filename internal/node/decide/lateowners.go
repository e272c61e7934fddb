package decide

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/transport"
)

const (
	// An owner is slow once its late answers outnumber its timely ones by slowLead, and
	// have been ahead for slowAfter. An owner that crashes or stalls loses its session
	// sooner than that, and later calls fail without being late.
	slowLead  = 3
	slowAfter = time.Second
	// maxLead caps the lead, and so the number of timely answers that clear it.
	maxLead = 16
	// lateMemory is how long an owner is remembered after its last late answer.
	lateMemory = 30 * time.Second
)

// lateOwners finds the owners that keep answering checks after the deadline. The zero
// value is ready for use.
//
// Invariants:
//
//   - byID is nil, not an empty map, if there are no records. That keeps noteTimely cheap.
//   - Each record's lead is between 1 and maxLead.
type lateOwners struct {
	// byID is nil while no answer is late. A stored map is never changed, so checks
	// read it without a lock.
	byID atomic.Pointer[map[string]*lateness]
	// mu guards the records and serializes stores to byID.
	mu sync.Mutex
}

// lateness is the record of one owner.
type lateness struct {
	lead  int       // late answers minus timely ones
	first time.Time // when the first late answer was counted
	slow  bool      // once set, it stays set until the record is dropped
	// expires is when the record is dropped. It can be read without the lock.
	expires atomic.Pointer[time.Time]
}

func (r *lateness) expired(now time.Time) bool { return !now.Before(*r.expires.Load()) }

func (l *lateOwners) records() map[string]*lateness {
	if records := l.byID.Load(); records != nil {
		return *records
	}
	return nil
}

// late counts a late answer, and reports whether the owner is slow.
func (l *lateOwners) late(owner string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.records()[owner]
	fresh := r == nil || r.expired(now)
	if fresh {
		r = &lateness{first: now}
	}

	r.expires.Store(new(now.Add(lateMemory)))
	r.lead = min(r.lead+1, maxLead)
	if r.lead >= slowLead && now.Sub(r.first) >= slowAfter {
		r.slow = true
	}
	if fresh {
		l.replaceLocked(owner, r, now)
	}
	return r.slow
}

// timely counts an answer in time. It locks only if there is a record to change.
func (l *lateOwners) timely(owner string, now time.Time) {
	needsChange := false
	for id, r := range l.records() {
		needsChange = needsChange || id == owner || r.expired(now)
	}
	if !needsChange {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.records()[owner]; r != nil && r.lead > 1 && !r.expired(now) {
		r.lead--
		return
	}
	l.replaceLocked(owner, nil, now)
}

// replaceLocked sets an owner's record, or removes it if r is nil, and drops expired records.
func (l *lateOwners) replaceLocked(owner string, r *lateness, now time.Time) {
	next := make(map[string]*lateness)
	maps.Copy(next, l.records())
	next[owner] = r
	maps.DeleteFunc(next, func(_ string, r *lateness) bool { return r == nil || r.expired(now) })
	if len(next) == 0 {
		l.byID.Store(nil)
	} else {
		l.byID.Store(&next)
	}
	if invariants.Enabled {
		l.checkInvariantsLocked()
	}
}

// slow returns the slow owners in order.
func (l *lateOwners) slow(now time.Time) (owners []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, r := range l.records() {
		if r.slow && !r.expired(now) {
			owners = append(owners, id)
		}
	}
	slices.Sort(owners)
	return owners
}

// SlowOwners returns, in order, the owners that answer most of this node's checks after
// the deadline.
func (e *Engine) SlowOwners() []string {
	// An owner that has handed off its keys gets no checks, so no timely answer could clear its record.
	hasNoKeys := func(id string) bool { return e.options.View().Ring.Index(id) < 0 }
	return slices.DeleteFunc(e.late.slow(time.Now()), hasNoKeys)
}

// noteLate counts a call that failed with err, if it missed the cluster's deadline and
// not an earlier one of the caller's.
func (e *Engine) noteLate(ctx context.Context, err error) {
	failure, unreachable := errors.AsType[*cluster.UnreachableError](err)
	refused, answered := errors.AsType[*transport.RefusedError](err)
	late := errors.Is(err, transport.ErrDeadline) || (answered && refused.Code == transport.CodeLate)
	if !unreachable || !late || callerGaveUp(ctx) {
		return
	}

	slow := e.late.late(failure.Member, time.Now())
	if slow {
		e.warnings.slowOwner(failure.Member)
	}
}

// noteTimely counts a call that was answered in time. It is on the path of every check, so it
// is small enough to be inlined, and costs one load while no owner is late.
func (e *Engine) noteTimely(p *part) {
	if e.late.byID.Load() != nil {
		e.countTimely(p)
	}
}

// countTimely credits the owner with a timely answer, if p's results came from it.
func (e *Engine) countTimely(p *part) {
	if p.results[0].Source == limiter.SourceOwner {
		e.late.timely(e.options.View().OwnerID(p.call.Subject), time.Now())
	}
}
