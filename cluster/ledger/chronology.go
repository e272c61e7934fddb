package ledger

import (
	"slices"
	"time"
)

// chronology lists what has happened in one period of a counter, in the order of the checks' times. All
// figures of the period follow from it. A late check, settlement or void changes the step of its check,
// so the figures do not depend on the order of delivery.
//
// Times are in Unix ms. The zero value is an unused period. These invariants hold:
//
//   - Each step has its own id, which is at most lastID.
//   - A step never changes between usage and subtraction, so the units of usage are never negative.
//   - The totals of a chronology that was read agree with its period's Used; see [chronology.fit].
//   - A stored chronology has at most maxSteps steps.
type chronology struct {
	// summary stands for the steps before those in the list.
	summary summary
	steps   []step
	// lastID is the id of the newest step.
	lastID uint64
	// lastCheck is the time of the check that has set the period's count, or 0.
	lastCheck int64
}

// maxSteps bounds a chronology, because a caller can change its plan with every check.
const maxSteps = 16

// maxUnits keeps the sum of a chronology's steps from overflowing.
const maxUnits = 1 << 58

// step is the usage of consecutive calls under one plan, or one subtraction.
type step struct {
	// id lets a charge find its step again. It is positive.
	id uint64
	plan
	// units is negative for a subtraction.
	units        int64
	since, until int64
}

// plan is what decides how a call's cost is billed.
type plan struct {
	count int64
	// spills is set if the usage beyond count goes to the next limit of a cascade. A subtraction then takes
	// that usage back first.
	spills bool
}

// totals divides the usage of a period.
type totals struct {
	// covered was within the count of its check, and uncovered was not. spilled went to the next limit.
	covered, uncovered, spilled int64
}

// summary is the result of the steps up to a time.
type summary struct {
	totals
	subtracted, until int64
}

func milliseconds(unixNano int64) int64 { return unixNano / int64(time.Millisecond) }

func (s *step) isSubtraction() bool { return s.units < 0 }

// used returns the usage that the period's own counter has.
func (t totals) used() int64 { return t.covered + t.uncovered }

func (t totals) sum() int64 { return t.used() + t.spilled }

// after returns the totals after a further step.
func (t totals) after(s *step) totals {
	switch {
	case s.isSubtraction():
		rest := -s.units
		if s.spills {
			rest = takeFrom(&t.spilled, rest)
		}
		rest = takeFrom(&t.uncovered, rest)
		takeFrom(&t.covered, rest) // what is left does not pay for later usage
	case s.spills:
		within := min(s.units, max(s.count-t.used(), 0))
		t.covered += within
		t.spilled += s.units - within
	default:
		within := min(s.units, max(s.count-t.covered, 0))
		t.covered += within
		t.uncovered += s.units - within
	}
	return t
}

// takeFrom lowers a number by units, but not below zero. It returns the units that are left.
func takeFrom(number *int64, units int64) (rest int64) {
	taken := min(*number, units)
	*number -= taken
	return units - taken
}

func (t *chronology) totals() totals {
	result := t.summary.totals
	for i := range t.steps {
		result = result.after(&t.steps[i])
	}
	return result
}

// latest returns the time of the last event.
func (t *chronology) latest() int64 {
	latest := t.summary.until
	for i := range t.steps {
		latest = max(latest, t.steps[i].until)
	}
	return latest
}

// subtractedUntil returns the sum of the subtractions up to a time. It includes all those of the summary.
func (t *chronology) subtractedUntil(at int64) int64 {
	sum := t.summary.subtracted
	for i := range t.steps {
		if s := &t.steps[i]; s.isSubtraction() && s.until <= at {
			sum -= s.units
		}
	}
	return sum
}

// find returns the step of a charge, or nil if that is in the summary.
func (t *chronology) find(id uint64) *step {
	id = max(id, 1) // charges need not name the first step
	i := slices.IndexFunc(t.steps, func(s step) bool { return s.id == id && !s.isSubtraction() })
	if i < 0 {
		return nil
	}
	return &t.steps[i]
}

// last returns the step for usage that follows all other events.
func (t *chronology) last(p plan, at int64) *step {
	at = max(at, t.latest())
	return t.stepBefore(len(t.steps), p, at)
}

// at returns the step for a check that may be earlier than others.
func (t *chronology) at(p plan, at int64) *step {
	i := slices.IndexFunc(t.steps, func(s step) bool { return s.until >= at })
	if i < 0 {
		return t.last(p, at)
	}

	// If the check falls within the step of another plan, nothing says how much of that step came
	// first. The lower count goes first, which covers the most.
	if s := &t.steps[i]; !s.isSubtraction() && s.since <= at && s.count < p.count {
		i++
	}
	return t.stepBefore(i, p, at)
}

// stepBefore returns the step for usage just before step i. That is a neighbor with the same plan, or a new step.
func (t *chronology) stepBefore(i int, p plan, at int64) *step {
	for _, j := range [...]int{i, i - 1} {
		if j < 0 || j >= len(t.steps) {
			continue
		}
		if s := &t.steps[j]; s.plan == p && !s.isSubtraction() {
			s.include(at)
			return s
		}
	}
	return t.insert(i, step{plan: p, since: at, until: at})
}

func (s *step) include(at int64) {
	s.since = min(s.since, at)
	s.until = max(s.until, at)
}

func (s *step) add(units int64) { s.units = min(s.units+units, maxUnits) }

func (t *chronology) insert(i int, s step) *step {
	t.lastID++
	s.id = t.lastID
	t.steps = slices.Insert(t.steps, i, s)
	return &t.steps[i]
}

// remove takes back units that were added to a step.
func (t *chronology) remove(id uint64, units int64) {
	if s := t.find(id); s != nil {
		units = takeFrom(&s.units, units)
	}
	units = takeFrom(&t.summary.spilled, units)
	units = takeFrom(&t.summary.uncovered, units)
	units = takeFrom(&t.summary.covered, units)

	// Units are left only if an owner of release 0.4 has charged them, and fit has added them at the end.
	for i := range slices.Backward(t.steps) {
		if s := &t.steps[i]; !s.isSubtraction() {
			units = takeFrom(&s.units, units)
		}
	}
}

// subtract appends a subtraction. It gets a time of its own, by which a restore recognizes it.
func (t *chronology) subtract(units int64, spills bool, at int64) {
	at = max(at, t.latest()+1)
	t.insertSubtraction(units, spills, at)
}

func (t *chronology) insertSubtraction(units int64, spills bool, at int64) {
	i := slices.IndexFunc(t.steps, func(s step) bool { return s.since > at })
	if i < 0 {
		i = len(t.steps)
	}
	t.insert(i, step{plan: plan{spills: spills}, units: -units, since: at, until: at})
}

// addSubtractionsOf adds the subtractions that only another chronology of the same period has.
func (t *chronology) addSubtractionsOf(other *chronology) {
	if missing := other.summary.subtracted - t.subtractedUntil(other.summary.until); missing > 0 {
		t.insertSubtraction(missing, true, other.summary.until)
	}
	for _, s := range other.steps {
		isSame := func(own step) bool { return own.isSubtraction() && own.until == s.until }
		if s.isSubtraction() && s.until > t.summary.until && !slices.ContainsFunc(t.steps, isSame) {
			t.insertSubtraction(-s.units, s.spills, s.until)
		}
	}
}

// shorten moves the oldest steps to the summary, until at most n are left. That changes no total.
func (t *chronology) shorten(n int) {
	extra := max(len(t.steps)-n, 0)
	for i := range extra {
		s := &t.steps[i]
		next := t.summary.after(s)
		t.summary = summary{
			totals:     totals{min(next.covered, maxUnits), min(next.uncovered, maxUnits), min(next.spilled, maxUnits)},
			subtracted: min(t.summary.subtracted+max(-s.units, 0), maxUnits),
			until:      max(t.summary.until, s.until),
		}
	}
	t.steps = slices.Delete(t.steps, 0, extra)
}

// fit makes the chronology agree with its counter. They differ if the counter was changed without it, for
// example by an owner of release 0.4.
func (t *chronology) fit(used, count int64) {
	switch difference := used - t.totals().used(); {
	case difference > 0:
		s := t.last(plan{count: count}, 0)
		s.add(difference)
	case difference < 0:
		// The subtraction gets no step, or a restore would take it for an adjustment.
		t.shorten(0)
		t.summary.totals = t.summary.after(&step{units: difference})
	}
}

// limitSpilled forgets the spilled usage beyond bound, which can no longer be taken back from the next limit.
func (t *chronology) limitSpilled(bound int64) {
	if t.totals().spilled > bound {
		t.shorten(0)
		t.summary.spilled = bound
	}
}

// unlink forgets all spilled usage, and keeps the steps from spilling more.
func (t *chronology) unlink() {
	t.limitSpilled(0)
	if slices.ContainsFunc(t.steps, func(s step) bool { return s.spills && !s.isSubtraction() }) {
		t.shorten(0)
	}
}
