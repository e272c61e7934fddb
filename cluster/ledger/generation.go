package ledger

import (
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A reset of a whole policy gives its keys new subjects, and so leaves their counters behind. Owners
// delete the counters of generations before the one that they know. A node that has not heard of
// a reset therefore keeps too much, and never too little.

// generationGrace is how long the earlier generations of a policy must be unused before they are
// deleted. Nodes can disagree for a moment, and a concurrent restore can bring an earlier one back.
const generationGrace = int64(time.Minute)

// generation is the latest reset of a policy.
type generation struct {
	number uint64
	resets Resets
	// quietSince is the Instant.Mono at which the grace period began, and final is set once that is over.
	quietSince int64
	final      bool
}

// SetGenerations tells the machine the resets of each Scope.Policy that has any. It must be called regularly.
func (m *Machine) SetGenerations(now limiter.Instant, current map[uint64]Resets) {
	isOutdated := func(policy uint64, g *generation) bool { return current[policy].latest() != g.number }
	maps.DeleteFunc(m.generations, isOutdated)
	for policy, resets := range current {
		switch g := m.generations[policy]; {
		case g == nil:
			if m.generations == nil {
				m.generations = make(map[uint64]*generation)
			}
			m.generations[policy] = &generation{number: resets.latest(), resets: resets, quietSince: now.Mono}
		case !g.final && now.Mono-g.quietSince >= generationGrace:
			g.final = true
			for _, h := range m.holdings {
				if h != nil {
					h.mayHaveSuperseded = true
				}
			}
		}
	}
}

// noteUse starts the grace period again if a node still checks keys in an earlier generation.
func (m *Machine) noteUse(now limiter.Instant, scope limiter.CounterScope) {
	if g := m.generations[scope.Policy]; g != nil && scope.Generation < g.number {
		g.restartGrace(now)
	}
}

func (g *generation) restartGrace(now limiter.Instant) {
	g.quietSince = now.Mono
	g.final = false
}

// isSuperseded reports whether an entry is a counter that no key leads to any more.
func (m *Machine) isSuperseded(key Key, value Value) bool {
	if len(m.generations) == 0 || !isCounter(key) {
		return false
	}
	scope := scopeOf(value)
	g := m.generations[scope.Policy]
	return g != nil && g.final && scope.Generation < g.number
}

// Resets has the Scope.Generation that each of a policy's recent resets began, the latest last.
type Resets []uint64

func (r Resets) latest() uint64 {
	if len(r) == 0 {
		return 0
	}
	return r[len(r)-1]
}

// Cleared reports whether a reset has cleared a period that was counted in scope. A reset leaves the periods
// that have ended, so the latest one alone cannot tell: the period may have ended between two of them.
func (r Resets) Cleared(scope limiter.CounterScope, end int64) bool {
	endMillis := uint64(milliseconds(end)) // a generation is the time of its reset
	clears := func(generation uint64) bool { return scope.Generation < generation && generation < endMillis }
	return slices.ContainsFunc(r, clears)
}

// deleteSuperseded deletes such counters from some of the partitions that this node owns.
func (m *Machine) deleteSuperseded(now limiter.Instant) {
	if len(m.generations) == 0 {
		return
	}
	budget := sweepBudget / 4 // each deletion is also stored and sent
	for _, h := range m.holdings {
		if budget > 0 && h != nil && h.mayHaveSuperseded && m.mayOwn(h.partition) {
			budget -= m.deleteSupersededFrom(now, h)
		}
	}
}

// deleteSupersededFrom returns how many entries it has examined.
func (m *Machine) deleteSupersededFrom(now limiter.Instant, h *holding) (examined int) {
	d, err := m.begin(now, h.partition)
	if err != nil {
		return 0
	}
	examined = h.entries.len()
	h.mayHaveSuperseded = false
	inUse := make(map[keyLimit]bool)
	var superseded []Entry
	for key, value := range h.entries.all {
		if m.isSuperseded(key, value) {
			superseded = append(superseded, Entry{key, value})
		} else if isCounter(key) {
			inUse[limitOf(key)] = true
		}
	}
	for _, e := range superseded {
		key := e.Key
		scope := scopeOf(e.Value)
		wasCleared := m.generations[scope.Policy].resets.Cleared(scope, e.End)
		if !wasCleared {
			d.mergeUsage(e) // its period had ended before the reset, and is still to be billed
		} else if !inUse[limitOf(key)] {
			d.releaseKey(e)
		}
		d.setAndPin(key, Value{})
		d.set(resetKey(key.Subject, key.Tag), Value{})
	}
	if len(d.changed) > 0 {
		d.publish()
	}
	return examined
}

// inCurrentGenerations returns b, or a copy in which counters have moved to their policy's latest reset. A
// node that starts a cluster by mistake knows no resets, but those before its start have not cleared its counts.
func (b *Book) inCurrentGenerations(now int64, policies Policies) *Book {
	o := originOf(b.entries.get(b.findOriginKey()))
	if o.began == 0 || o.imported != 0 { // a restore brings earlier resets, and moves the counters itself
		return b
	}
	moved := b
	for key, value := range b.entries.all {
		if !isCounter(key) {
			continue
		}
		scope := scopeOf(value)
		latest := policies(scope.Policy)
		missedReset := scope.Generation < latest.Generation
		resetBeforeStart := latest.Generation < uint64(milliseconds(o.began))
		if !missedReset || !resetBeforeStart {
			continue
		}
		if moved == b {
			moved = &Book{version: b.version, entries: b.entries.clone()}
		}
		moved.moveCounter(Entry{key, value}, latest, now)
	}
	return moved
}

// ReplaceResets says that the node has joined a cluster with other resets than it had. Both maps are as
// in SetGenerations. What the node's own resets have cleared is deleted, and its other counters move
// to the subjects under which that cluster will add them to its own.
func (m *Machine) ReplaceResets(now limiter.Instant, before, after map[uint64]Resets) {
	if maps.EqualFunc(before, after, slices.Equal) {
		return
	}

	m.SetGenerations(now, after)
	for _, h := range m.holdings {
		if h == nil {
			continue
		}
		for b := range h.books {
			m.replace(b, b.withResets(now.Wall, before, after, m.policies))
		}
	}
}

// withResets returns a copy of b for ReplaceResets. Every copy of the book changes alike, so the version stays.
func (b *Book) withResets(now int64, before, after map[uint64]Resets, policies Policies) *Book {
	result := &Book{version: b.version, entries: b.entries.clone()}
	var current, cleared []Entry
	inUse := make(map[keyLimit]bool)
	for key, value := range b.entries.all {
		if !isCounter(key) {
			continue
		}
		scope := scopeOf(value)
		own := before[scope.Policy]
		switch {
		case own.latest() == after[scope.Policy].latest():
			// Both clusters agree on this policy.
		case own.Cleared(scope, value.End):
			cleared = append(cleared, Entry{key, value})
		case scope.Generation == own.latest():
			current = append(current, Entry{key, value})
			inUse[limitOf(key)] = true
		}
	}

	for _, e := range cleared {
		result.put(e.Key, Value{})
		if key, found := lifetimeUsageKey(e); found && !inUse[limitOf(e.Key)] {
			result.put(key, Value{})
		}
	}

	// This comes last, because a counter can move to the subject of one that was cleared.
	for _, e := range current {
		to := policies(e.policy())
		if isKnown := to.Generation == after[e.policy()].latest(); isKnown {
			result.moveCounter(e, to, now)
		}
	}
	return result
}

// moveCounter gives a counter the subject and the scope that follow from a policy's latest reset.
func (b *Book) moveCounter(e Entry, to Policy, now int64) {
	b.put(e.Key, Value{})
	info, _ := periodInfoOf(e.Value)
	shift := info.salt ^ to.Salt
	e.Key.Subject.Hi ^= shift
	e.Value = e.MovedTo(limiter.CounterScope{Policy: e.policy(), Generation: to.Generation}, shift)
	if later := b.entries.get(e.Key); later.End > now && e.End > now {
		e.Units += later.Units // the node heard of the reset a moment before it changed clusters
	}
	b.mergeEntry(e.Key, e.memoryForm().Value, now)
}
