package ledger

import (
	"maps"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// periodSum is what several clusters have counted in one period.
type periodSum struct {
	// spilled is part of the next limit's usage already.
	used, spilled int64
	// plan has the highest count that one of them has applied. The added usage counts under it, so that an
	// override or an upgrade which only one cluster has seen causes no excess.
	plan plan
	// subtractions has those of all, so that a later restore does not undo them.
	subtractions chronology
}

type periodSums map[periodID]*periodSum

func (sums periodSums) of(id periodID) *periodSum {
	if sums[id] == nil {
		sums[id] = new(periodSum)
	}
	return sums[id]
}

// include takes all but the usage of one book's period. separate says that no other book has what it has spilled.
func (s *periodSum) include(p UsagePeriod, separate bool) {
	t := p.readChronology(nil)
	s.subtractions.addSubtractionsOf(&t)
	if p.Used == 0 {
		return
	}
	if separate {
		s.spilled += t.totals().spilled
	} else {
		s.spilled = max(s.spilled, t.totals().spilled)
	}
	spilling := plan{count: p.Count, spills: true}
	spills := slices.ContainsFunc(t.steps, func(s step) bool { return s.plan == spilling })
	switch {
	case spills && p.Count >= s.plan.count:
		s.plan = spilling
	case p.Count > s.plan.count:
		s.plan = plan{count: p.Count}
	}
}

// applyTo gives p the sum. It returns by how much the next limit must grow, which is 0 unless maySpill is set.
func (s *periodSum) applyTo(p *UsagePeriod, maySpill bool) (spilled int64) {
	t := p.readChronology(nil)
	t.addSubtractionsOf(&s.subtractions)
	p.Count = max(p.Count, s.plan.count)
	p.Used = min(max(s.used, 0), maxUnits)
	if maySpill && s.plan.spills {
		// Give the chronology the whole cost of all calls, and let it divide that between this limit and the next.
		missing := s.used + s.spilled - t.totals().sum()
		if missing > 0 {
			last := t.last(s.plan, 0)
			last.add(missing)
		} else {
			t.remove(t.lastID, -missing)
		}
		p.Used = t.totals().used()
		spilled = t.totals().spilled - s.spilled
	}
	t.fit(p.Used, p.Count)
	p.setChronology(&t)
	return spilled
}

// overflow is usage that a merge moves from a period to the next limit.
type overflow struct {
	units int64
	from  UsagePeriod
	// account is the key of that period's usage entry.
	account Key
	policy  uint64
}

// setSums replaces the usage of every period. What exceeds a limit with spill_to goes to the next one.
func (b *Book) setSums(sums periodSums, now int64, policies Policies) {
	for range limiter.MaxCharges { // each round follows one link of the cascades
		overflows := b.applySums(sums, policies)
		if len(overflows) == 0 {
			return
		}
		periods := b.indexed(now).periodsByLimit()
		for _, id := range slices.SortedFunc(maps.Keys(overflows), periodID.compare) {
			o := overflows[id]
			policy := policies(o.policy)
			limit := policy.SpillsTo[id.tag]
			next := keyLimit{id.lo, limit.Tag()}
			i := slices.IndexFunc(periods[next], o.from.isWithin)
			if i < 0 {
				i = len(periods[next])
				periods[next] = append(periods[next], b.openPeriodFor(o, limit, policy, now))
			}
			sums[id].used -= o.units
			sums[id].spilled += o.units
			target := periodID{next, periods[next][i].End}
			sums.of(target).used += o.units
		}
	}
}

func (p UsagePeriod) isWithin(other UsagePeriod) bool {
	return other.Start <= p.Start && p.End <= other.End
}

// applySums gives each period of the book its sum, and returns what must move to further limits.
func (b *Book) applySums(sums periodSums, policies Policies) map[periodID]overflow {
	overflows := make(map[periodID]overflow)
	apply := func(account Key, policy uint64, p *UsagePeriod) {
		id := periodID{limitOf(account), p.End}
		maySpill := policies(policy).SpillsTo[id.tag] != nil
		if units := sums.of(id).applyTo(p, maySpill); units != 0 {
			overflows[id] = overflow{units: units, from: *p, account: account, policy: policy}
		}
	}
	for key, value := range b.entries.all {
		switch {
		case isCounter(key):
			info, hasInfo := periodInfoOf(value)
			apply(usageKey(key, info.salt), scopeOf(value).Policy, &info.UsagePeriod)
			value.Units = info.Used
			if hasInfo {
				value = value.withPeriodInfo(info)
			}
			b.put(key, value)
		case kindOf(key) == kindUsage:
			u := usageOf(value, nil)
			for i, p := range u.periods {
				if p.Used > 0 { // or it only keeps the key or a reset
					apply(key, u.policy, &u.periods[i])
				}
			}
			b.put(key, u.value())
		}
	}
	return overflows
}

// openPeriodFor adds the period of l that takes an overflow, because neither cluster has used it.
func (b *Book) openPeriodFor(o overflow, l *limiter.Limit, policy Policy, now int64) UsagePeriod {
	p := NewUsagePeriod(l, periodEnd(l, o.from.Start))
	if !o.from.isWithin(p) {
		anchored := *l // the key has a billing day of its own
		anchored.Anchor = int(o.from.Anchor)
		p = NewUsagePeriod(&anchored, periodEnd(&anchored, o.from.Start))
	}

	// Only the key's next check can say how many credits it has. Until then, they show no excess.
	p.markGuessed()
	if p.Count == 0 && !l.Soft {
		p.Count = max(o.units, 0)
	}
	p.keep = o.from.keep

	key := counterOfUsage(o.account, l, policy.Salt)
	info := periodInfo{UsagePeriod: p, salt: policy.Salt, currency: currencyOf(l)}
	if text := usageOf(b.entries.get(o.account), nil).key; text != "" {
		u := usageEntry{policy: o.policy, key: text, currency: info.currency, periods: []UsagePeriod{p}}
		b.mergeEntry(usageKey(key, info.salt), u.value(), now)
		info.hasKey = true
	}
	counter := Value{End: p.End, Units: max(o.units, 0)}
	counter = counter.withFields(0, limiter.CounterScope{Policy: o.policy, Generation: policy.Generation})
	b.mergeEntry(key, counter.withPeriodInfo(info), now)
	return p
}
