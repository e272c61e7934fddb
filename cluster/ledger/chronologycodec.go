package ledger

import (
	"encoding/binary"
	"math/bits"
)

// storedChronology is the stored form of a chronology. At most one of its fields is set. The periods of
// release 0.4 have neither.
type storedChronology struct {
	// single is the usual form: one step, which has the period's count and usage.
	single singleStep
	// steps is any other chronology.
	steps string
}

func (s storedChronology) exists() bool { return s != storedChronology{} }

// hasSteps reports whether the chronology is stored in full, because a single step cannot express it.
func (s storedChronology) hasSteps() bool { return s.steps != "" }

// singleStep packs a step's times and plan.spills. From the highest bit, it has until, a shift, the
// difference of until and since after both are shifted, and spills. So since is exact for half a minute,
// and to about two minutes after a month.
type singleStep uint64

const (
	untilBits      = 43
	shiftBits      = 5
	differenceBits = 15
)

func packStep(s *step) singleStep {
	until := uint64(min(s.until, 1<<untilBits-1))
	since := min(uint64(s.since), until)
	shift := max(bits.Len64(until-since)-differenceBits, 0)
	difference := (until >> shift) - (since >> shift)
	if difference >= 1<<differenceBits { // since was rounded down
		shift++
		difference = (until >> shift) - (since >> shift)
	}

	packed := until<<shiftBits | uint64(shift)
	packed = packed<<differenceBits | difference
	packed <<= 1
	if s.spills {
		packed |= 1
	}
	return singleStep(packed)
}

func (packed singleStep) unpack() step {
	spills := packed&1 != 0
	packed >>= 1
	difference := int64(packed % (1 << differenceBits))
	packed >>= differenceBits
	shift := packed % (1 << shiftBits)
	until := int64(packed >> shiftBits)

	since := ((until >> shift) - difference) << shift
	return step{plan: plan{spills: spills}, since: since, until: until}
}

// readChronology returns the chronology of p. It uses buf for the steps.
func (p *UsagePeriod) readChronology(buf []step) chronology {
	t := chronology{steps: buf[:0]}

	// Release 0.4 carries a counter's unknown fields into its next period, so the steps name their own.
	f := fields{p.stored.steps}
	if f.rest != "" && unpackDuration(f.next()) == p.End {
		f.chronology(&t)
		t.fit(p.Used, p.Count)
		return t
	}
	if p.Used == 0 && p.stored.single == 0 {
		return t
	}

	s := p.stored.single.unpack()
	s.count = p.Count
	s.spills = s.spills && p.Used <= p.Count
	s.add(p.Used)
	t.insert(0, s)
	t.lastCheck = s.until
	return t
}

// setChronology stores t in p, whose Count must be set already.
func (p *UsagePeriod) setChronology(t *chronology) {
	t.shorten(maxSteps)
	switch {
	case t.lastID == 0:
		p.stored = storedChronology{}
	case t.isSingleStep(p.Count):
		p.stored = storedChronology{single: packStep(&t.steps[0])}
	default:
		var buf [128]byte
		b := appendFields(buf[:0], packDuration(p.End))
		p.stored = storedChronology{steps: string(t.append(b))}
	}
}

func (t *chronology) isSingleStep(count int64) bool {
	if t.lastID != 1 || len(t.steps) != 1 {
		return false
	}
	s := &t.steps[0]
	hasSpilled := s.spills && s.units > s.count
	return !s.isSubtraction() && !hasSpilled && s.count == count && s.until == t.lastCheck
}

// append encodes t. Times are given as ages, which are short.
func (t *chronology) append(b []byte) []byte {
	latest := max(t.latest(), t.lastCheck)
	sum := &t.summary
	b = appendFields(b, uint64(latest), uint64(latest-t.lastCheck), t.lastID)
	b = appendFields(b, uint64(sum.covered), uint64(sum.uncovered), uint64(sum.spilled), uint64(sum.subtracted), uint64(sum.until))
	b = appendFields(b, uint64(len(t.steps)))
	for _, s := range t.steps {
		b = appendFields(b, s.id, uint64(s.count))
		b = appendFlag(b, s.spills)
		b = binary.AppendVarint(b, s.units)
		b = appendFields(b, uint64(latest-s.until), uint64(s.until-s.since))
	}
	return b
}

func (f *fields) chronology(t *chronology) {
	latest := int64(f.next())
	t.lastCheck = latest - int64(f.next())
	t.lastID = f.next()
	t.summary.totals = totals{covered: int64(f.next()), uncovered: int64(f.next()), spilled: int64(f.next())}
	t.summary.subtracted = int64(f.next())
	t.summary.until = int64(f.next())
	for range min(f.next(), maxSteps) {
		s := step{id: f.next(), plan: plan{count: int64(f.next()), spills: f.next() != 0}, units: f.signed()}
		s.until = latest - int64(f.next())
		s.since = s.until - int64(f.next())
		t.steps = append(t.steps, s)
	}
}

func (s storedChronology) append(b []byte) []byte {
	b = appendFields(b, uint64(s.single))
	return appendText(b, s.steps)
}

func (f *fields) storedChronology() storedChronology {
	return storedChronology{single: singleStep(f.next()), steps: f.text()}
}

// A counter's singleStep changes with every check, while its other fields are those of many counters,
// which share them in memory. So inside the ledger it is in Value.single. If further fields follow it,
// a 0 keeps its place in Extra.

// storedForm returns v as it is stored and sent: with all its fields in Extra.
func (v Value) storedForm() Value {
	if v.single != 0 {
		before, _, after := v.cutSingle()
		var buf [binary.MaxVarintLen64]byte
		v.Extra = before + string(appendFields(buf[:0], uint64(v.single))) + after
		v.single = 0
	}
	return v
}

// memoryForm is the inverse of storedForm, for an entry of any kind.
func (e Entry) memoryForm() Entry {
	if !isCounter(withoutAside(e.Key)) {
		return e
	}
	before, single, after := e.cutSingle()
	if single == 0 {
		return e
	}
	e.single = single
	e.Extra = before
	if after != "" {
		e.Extra += "\x00" + after
	}
	return e
}

// cutSingle cuts a counter's Extra around the field of its singleStep.
func (v Value) cutSingle() (before string, single singleStep, after string) {
	f := fields{v.Extra}
	f.skip(counterFields)
	f.periodInfo(v)
	before = v.Extra[:len(v.Extra)-len(f.rest)]
	single = singleStep(f.next())
	return before, single, f.rest
}
