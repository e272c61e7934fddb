package observe

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/policy"
)

// Values of the policy label that name no configured policy.
const (
	// InlinePolicy is the policy label of decisions on limits that callers made.
	InlinePolicy = "inline"
	// UnknownPolicy is the policy label of decisions under a name that was never
	// announced. It bounds the number of series whatever is passed in.
	UnknownPolicy = "unknown"
	// overflow labels the policies and limits that get no series of their own. It is not a
	// valid name for either.
	overflow = "(other)"
)

// Bounds of the page. docs/reference/monitoring.md#metrics states them.
const (
	// maxComplete is how many policies show all their usual series, even at 0.
	maxComplete = 100
	// maxPolicies is how many configured policies have series of their own.
	maxPolicies = 1000
	// maxRemoved is how many policies keep their series after a reload has removed them.
	maxRemoved = 100
	// maxListenerLabels is how many labels of the Redis and Envoy listeners have series of their own.
	maxListenerLabels = 500
	// maxLimits is how many limits, of all policies together, have series of their own.
	maxLimits = 5000
)

// policies decides which policies have series, and finds them without a lock.
type policies struct {
	slots atomic.Pointer[index[slot]]
	// limits counts the limits with series of their own.
	limits atomic.Int64
	// listenerLabels counts the labels of listeners in slots. They are never removed.
	listenerLabels atomic.Int64

	mu         sync.Mutex
	configured []string // sorted, without the built-in labels
	removed    []string // those in slots, oldest first
	labelled   int      // how many configured policies have series of their own
}

// slot holds the series that a name counts in: its own, those of overflow, or none yet.
type slot struct{ series atomic.Pointer[policySeries] }

// own returns the series of name, or nil if it has none of its own.
func (s *slot) own(name string) *policySeries {
	if s == nil {
		return nil
	}
	if series := s.series.Load(); series != nil && series.name == name {
		return series
	}
	return nil
}

func builtIn(name string) bool {
	return name == InlinePolicy || name == UnknownPolicy || name == overflow
}

func newPolicies(names []string) *policies {
	p := new(policies)
	p.slots.Store(newIndex(map[string]*slot{InlinePolicy: {}, UnknownPolicy: {}, overflow: {}}))
	p.assignLocked(InlinePolicy)
	p.setLocked(names)
	return p
}

// find returns the series that a policy counts in.
func (p *policies) find(name string) *policySeries {
	slots := p.slots.Load()
	s := slots.get(name)
	switch {
	case s != nil:
	case !policy.IsListenerLabel(name):
		s = slots.get(UnknownPolicy)
	case p.listenerLabels.Load() < maxListenerLabels:
		return p.addListenerLabel(name)
	default:
		name = overflow
		s = slots.get(overflow)
	}
	if series := s.series.Load(); series != nil {
		return series
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.assignLocked(name)
}

// addListenerLabel gives a listener's label series at its first use. These labels are not
// announced, because an xDS server can add a domain at any time.
func (p *policies) addListenerLabel(name string) *policySeries {
	p.mu.Lock()
	defer p.mu.Unlock()
	slots := p.slots.Load()
	if slots.get(name) == nil {
		if p.listenerLabels.Load() == maxListenerLabels {
			return p.assignLocked(overflow)
		}
		next := maps.Clone(slots.byName)
		next[name] = new(slot)
		next[name].series.Store(newPolicySeries(name, false))
		p.slots.Store(newIndex(next))
		p.listenerLabels.Add(1)
	}
	return p.assignLocked(name)
}

// assignLocked gives a policy series if it has none, and returns them.
func (p *policies) assignLocked(name string) *policySeries {
	s := p.slots.Load().get(name)
	if s == nil {
		return p.assignLocked(UnknownPolicy)
	}
	series := s.series.Load()
	switch {
	case series != nil:
		return series
	case builtIn(name):
		series = newPolicySeries(name, name != UnknownPolicy)
	case p.labelled < maxPolicies:
		series = newPolicySeries(name, p.labelled < maxComplete)
		p.labelled++
	default:
		series = p.assignLocked(overflow)
	}
	s.series.Store(series)
	return series
}

// setLocked replaces the configured policies.
func (p *policies) setLocked(names []string) {
	unknownIsConfigured := slices.Contains(names, UnknownPolicy)
	names = slices.Compact(slices.DeleteFunc(slices.Sorted(slices.Values(names)), builtIn))
	old := p.slots.Load().byName
	next := map[string]*slot{InlinePolicy: old[InlinePolicy], UnknownPolicy: old[UnknownPolicy], overflow: old[overflow]}
	for name, s := range old {
		if policy.IsListenerLabel(name) {
			next[name] = s
		}
	}
	p.labelled = 0
	complete := 0
	for _, name := range names {
		next[name] = old[name]
		switch series := old[name].own(name); {
		case series == nil || p.labelled == maxPolicies:
			next[name] = new(slot)
		default:
			p.labelled++
			series.complete.Store(complete < maxComplete && (series.complete.Load() || len(names) <= maxComplete))
			if series.complete.Load() {
				complete++
			}
		}
	}
	p.removed = slices.DeleteFunc(append(p.removed, p.configured...), func(name string) bool {
		return next[name] != nil || old[name].own(name) == nil
	})
	p.removed = slices.Clone(p.removed[max(len(p.removed)-maxRemoved, 0):])
	for _, name := range p.removed {
		next[name] = old[name]
	}
	p.configured = names
	p.slots.Store(newIndex(next))
	p.recountLimits()

	switch {
	case len(names) <= maxComplete:
		for _, name := range names {
			p.assignLocked(name)
		}
	case len(names) > maxPolicies:
		p.assignLocked(overflow)
	}
	if unknownIsConfigured {
		p.assignLocked(UnknownPolicy).complete.Store(true)
	}
}

// recountLimits frees the places of the limits of dropped policies. If none is left, all
// limits start again, so that names which are no longer configured make room.
func (p *policies) recountLimits() {
	all := p.all()
	n := 0
	for _, series := range all {
		n += len(series.limits.Load().byName)
	}
	if n >= maxLimits {
		for _, series := range all {
			series.dropLimits()
		}
		n = 0
	}
	p.limits.Store(int64(n))
}

// all returns every policy's own series.
func (p *policies) all() (list []*policySeries) {
	for name, s := range p.slots.Load().byName {
		if series := s.own(name); series != nil {
			list = append(list, series)
		}
	}
	return list
}

// findLimit returns the series that a limit counts in.
func (p *policies) findLimit(policyName, name string) *limitSeries {
	s := p.find(policyName)
	switch s.name {
	case InlinePolicy, overflow:
		name = s.name
	}
	limits := s.limits.Load()
	if l := limits.get(name); l != nil {
		return l
	}
	if p.limits.Load() >= maxLimits && s.name != InlinePolicy {
		name = overflow
		if l := limits.get(name); l != nil {
			return l
		}
	}
	return p.addLimit(s, name)
}

func (p *policies) addLimit(s *policySeries, name string) *limitSeries {
	s.addingLimit.Lock()
	defer s.addingLimit.Unlock()
	limits := maps.Clone(s.limits.Load().byName)
	if limits[name] == nil {
		limits[name] = new(limitSeries)
		s.limits.Store(newIndex(limits))
		p.limits.Add(1)
	}
	return limits[name]
}

// AddPolicies registers more policy names. Call it before their first decision. Policies that are
// already registered keep their counts.
func (m *Metrics) AddPolicies(names ...string) {
	p := m.policies
	p.mu.Lock()
	defer p.mu.Unlock()
	p.setLocked(slices.Concat(p.configured, names))
}

// SetPolicies replaces the registered policies, as after a reload. Those that stay keep their
// counts. So do the last 100 that were removed, which lets Prometheus read their final values.
func (m *Metrics) SetPolicies(names ...string) {
	p := m.policies
	p.mu.Lock()
	defer p.mu.Unlock()
	p.setLocked(names)
}
