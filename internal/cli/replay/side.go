package replay

import (
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// side decides and counts the requests for one configuration.
type side struct {
	index   uint8
	matcher *matcher
	engine  *engine

	result  Result
	changed int64 // requests that this side denied and the other admitted
	outcome outcome

	invalid    map[uint32]error // by policy, why the first invalid request was
	maxKeys    int              // limiter.max_keys
	overflowed bool             // more counters than that were live
	recountAt  int              // the table size at which to check for it
}

// outcome is what became of the latest request.
type outcome struct {
	admitted, shadowDenied bool
	denials                []denial
}

type denial struct {
	client int // as in match
	policy uint32
	shadow bool
}

func newSide(index uint8, c Config) (*side, error) {
	set, err := c.PolicySet()
	if err != nil {
		return nil, err
	}
	m, err := newMatcher(set, &c.HTTP)
	if err != nil {
		return nil, err
	}
	s := &side{
		index: index, matcher: m, engine: newEngine(maxCounters), result: Result{Config: Text(c.Name)},
		invalid: make(map[uint32]error), maxKeys: c.Limiter.MaxKeys, recountAt: c.Limiter.MaxKeys,
	}
	for i := range set.Policies() {
		p := &set.Policies()[i]
		totals := Policy{Name: p.Name, Shadow: p.Shadow}
		plan := policy.NewPlan(p)
		for j := range p.Limits {
			totals.Limits = append(totals.Limits, Limit{Name: plan.LimitName(j), Definition: definition(&p.Limits[j])})
		}
		s.result.Policies = append(s.result.Policies, totals)
	}
	return s, nil
}

// decide sets s.outcome and adds it to the totals.
func (s *side) decide(now limiter.Instant, m *matched, duration time.Duration) error {
	o := &s.outcome
	*o = outcome{denials: o.denials[:0]}
	if m.invalid {
		s.countInvalid(m.matches)
		return nil
	}
	parts, admitted, err := s.engine.decide(now, m.matches, duration)
	if err != nil {
		return err
	}
	o.admitted = admitted
	for i := range parts {
		if parts[i].CooldownOnly {
			m.addCovered(parts[i].match)
		}
		s.countPolicy(&parts[i])
	}
	s.result.Admitted += oneIf(admitted)
	s.result.Denied += oneIf(!admitted)
	s.result.ShadowDenied += oneIf(o.shadowDenied)
	s.result.Unmatched += oneIf(len(parts) == 0)
	s.checkSize(now)
	return nil
}

func (s *side) countPolicy(p *part) {
	totals := &s.result.Policies[p.policy]
	o := &s.outcome
	d := &p.decision
	totals.Matched++
	totals.Exempt += oneIf(p.Exempt || p.Unlimited)
	switch {
	case d.Denied():
		totals.Denied++
		totals.Covered += oneIf(p.CooldownOnly)
		totals.Blocked += oneIf(p.Blocked)
		o.denials = append(o.denials, denial{p.client, p.policy, d.Shadow})
		o.shadowDenied = o.admitted
		for i := range d.Limits {
			totals.Limits[i].Denied += oneIf(!d.Limits[i].Allowed && !p.Blocked)
		}
	case o.admitted:
		totals.Admitted++
		totals.Delayed += oneIf(d.Delay > 0)
		totals.MaxDelayMS = max(totals.MaxDelayMS, d.Delay.Milliseconds())
		over := false
		for i := range d.Limits {
			totals.Limits[i].Admitted++
			over = over || (d.Limits[i].Soft && d.Limits[i].Excess > 0)
		}
		totals.OverSoftLimit += oneIf(over)
	default:
		totals.DeniedByOthers++
	}
}

// countInvalid counts an invalid request as denied by the policies that cannot read it.
func (s *side) countInvalid(matches []match) {
	s.result.Denied++
	for i := range matches {
		m := &matches[i]
		totals := &s.result.Policies[m.policy]
		totals.Matched++
		if m.err == nil {
			totals.DeniedByOthers++
			continue
		}
		totals.Denied++
		totals.Invalid++
		if totals.Invalid == 1 {
			s.invalid[m.policy] = m.err
		}
		s.outcome.denials = append(s.outcome.denials, denial{policy: m.policy})
	}
}

// checkSize notices when a node's table would have been full. Only a full sweep tells how many
// counters are live, so the next one waits until the table has grown by a tenth.
func (s *side) checkSize(now limiter.Instant) {
	table := s.engine.table
	if s.overflowed || table.Len() <= s.recountAt {
		return
	}
	table.Sweep(now, math.MaxInt)
	s.overflowed = table.Len() > s.maxKeys
	s.recountAt = max(s.maxKeys, table.Len()+table.Len()/10)
}

// countClients adds s.outcome to its clients. refused says which sides denied the request.
func (s *side) countClients(t *clientTable, clients []clientID, at int64, refused [sides]bool) {
	changed := refused[s.index] && !refused[1-s.index]
	s.changed += oneIf(changed)
	for i, id := range clients {
		c := t.get(id.hash)
		increment(&c.requests[s.index])
		c.refused = [sides]bool{c.refused[0] || refused[0], c.refused[1] || refused[1]}
		enforced := false // whether the request is counted as enforced
		shadow := false   // whether it is counted as in shadow
		for _, d := range s.outcome.denials {
			if d.client != i {
				continue
			}
			r := t.record(c, id.key, &denialRecord{first: at, policy: d.policy, side: s.index, shadow: d.shadow})
			r.last = at
			if (d.shadow && shadow) || (!d.shadow && enforced) {
				continue
			}
			enforced = enforced || !d.shadow
			shadow = shadow || d.shadow
			increment(&r.requests)
			if changed && !d.shadow {
				increment(&r.changed)
			}
		}
	}
}

// report returns the side's result, and what it denied that the other side admitted.
func (s *side) report(t *clientTable, top int) (Result, Change) {
	result := s.result
	result.Policies = slices.Clone(result.Policies)
	change := t.rankClients(s.index, &result, top)
	change.Requests = s.changed
	return result, change
}
