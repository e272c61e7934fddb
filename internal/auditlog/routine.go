package auditlog

import (
	"context"
	"log/slog"
	"maps"
	"math"
	"sync"
	"time"
)

const (
	// Interval is the period over which routine changes are counted, and so what a crash can lose of them.
	Interval = time.Minute
	// SingleLines is how many routine changes of one kind get their own line in an Interval.
	SingleLines = 10

	// maxKinds bounds the memory. Callers choose the names of one-line limits.
	maxKinds = 1024
	// otherPolicies is the Policy of the kinds for which there is no room.
	otherPolicies = "(other)"
)

// Kind says which routine changes are counted together.
type Kind struct {
	// Message is that of the change's own line.
	Message string
	Policy  string
	Caller  string
}

// Routine keeps the changes that applications make all day from flooding the log, without losing
// their number or their amounts. The first changes of a kind get their own lines. The others are
// summed up in one line for each Interval, until an Interval passes without any.
//
// It is safe for concurrent use.
type Routine struct {
	log    *slog.Logger
	format func(amounts map[string]int64) []any

	mu      sync.Mutex
	tallies map[Kind]*tally
}

// tally is one Interval of a kind.
type tally struct {
	began  time.Time
	logged int

	// These are about the changes without a line. report is running if calls is not 0.
	calls   int64
	amounts map[string]int64
	report  *time.Timer
}

func (t *tally) isOver(now time.Time) bool { return t.calls == 0 && now.Sub(t.began) >= Interval }

// NewRoutine returns a Routine that writes its sums to log, with the attributes that format returns.
func NewRoutine(log *slog.Logger, format func(amounts map[string]int64) []any) *Routine {
	return &Routine{log: log, format: format, tallies: make(map[Kind]*tally)}
}

// Absorb adds a change to the sum of its kind and returns true, or else returns false, and the caller
// must log the change. amounts may be nil, and must not be negative.
func (r *Routine) Absorb(k Kind, amounts map[string]int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if r.tallies[k] == nil && len(r.tallies) >= maxKinds {
		maps.DeleteFunc(r.tallies, func(_ Kind, t *tally) bool { return t.isOver(now) })
		if len(r.tallies) >= maxKinds {
			k.Policy = otherPolicies
		}
	}
	t := r.tallies[k]
	if t == nil || t.isOver(now) {
		t = &tally{began: now}
		r.tallies[k] = t
	}
	if t.logged < SingleLines {
		t.logged++
		return false
	}

	if t.calls == 0 {
		t.amounts = make(map[string]int64)
		t.report = time.AfterFunc(Interval-now.Sub(t.began), func() { r.end(k, t) })
	}
	t.calls++
	for name, units := range amounts {
		t.amounts[name] += min(units, math.MaxInt64-t.amounts[name])
	}
	return true
}

// end logs the sum of t, unless that is done, and begins an Interval without single lines.
func (r *Routine) end(k Kind, t *tally) {
	r.mu.Lock()
	if r.tallies[k] != t { // the timer and Flush have both come here
		r.mu.Unlock()
		return
	}
	t.report.Stop()
	r.tallies[k] = &tally{began: time.Now(), logged: SingleLines}
	r.mu.Unlock()

	attrs := append([]any{"policy", k.Policy, "calls", t.calls}, r.format(t.amounts)...)
	Write(context.Background(), r.log, slog.LevelInfo, k.Message, append(attrs, "since", t.began, "caller", k.Caller)...)
}

// Flush logs the sums now, as before the process ends.
func (r *Routine) Flush() {
	r.mu.Lock()
	open := maps.Clone(r.tallies)
	maps.DeleteFunc(open, func(_ Kind, t *tally) bool { return t.calls == 0 })
	r.mu.Unlock()

	for k, t := range open {
		r.end(k, t)
	}
}
