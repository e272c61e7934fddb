package inlinelist

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// maxKept names stay listed while they are in use, whatever other names arrive. Only they are labels of
	// the metric, so that invented names cannot keep creating series.
	maxKept = 500
	// maxRecent further names take turns, so that a new route is listed even during such a flood.
	maxRecent = 500
	// maxForms bounds the limits of one name.
	maxForms = policy.MaxInlineLimits
	// maxUnnamedForms is higher, because all limits without a name share one entry, and a reset finds
	// only the counters of the listed rates.
	maxUnnamedForms = 64
	// idleTime is how long a name must be unused before it gives up its place among the kept ones.
	idleTime = time.Hour
	// minLife is how long an unused limit stays listed if there is room. It stays for its period if that is longer.
	minLife = 24 * time.Hour

	// OtherNames is the label of the names that are not kept. It is no valid name.
	OtherNames = "(other)"
)

// results are the values of decide.Outcome that an inline policy can have.
var results = [...]string{"allowed", "denied", "error"}

type counts [len(results)]atomic.Uint64

// List is the list of one node. It is safe for concurrent use, and the zero value is empty.
type List struct {
	byName sync.Map // of *entry
	other  counts
	// otherDenied counts the denied checks of the names that are not kept.
	otherDenied atomic.Uint64

	mu     sync.Mutex
	kept   []*entry
	recent []*entry
	// hand is the place in recent at which the search for an unused name goes on.
	hand    int
	sweptAt time.Time
	// completeSince is the first Sweep since the list began, or since it last dropped a name for lack of room.
	completeSince time.Time
	// keptDenied is the sum of all denied, including those of the entries that were dropped.
	keptDenied uint64
}

type entry struct {
	name string
	kept atomic.Bool
	// repeated is set if the name was used again since the hand passed it.
	repeated  atomic.Bool
	decisions counts
	// newlyDenied counts the checks of NoteDenied, until AddTotals moves them to denied under List.mu.
	newlyDenied atomic.Uint64
	denied      uint64
	keySource   atomic.Pointer[string]
	// limits has each form that checks have declared, the newest last. It is replaced under List.mu.
	limits atomic.Pointer[[]*declared]

	// first is the time of its first check.
	first time.Time
	// last is the time of its last check, and pause the longest time between two. Sweep sets them, so last
	// is late by up to the time between sweeps.
	last  time.Time
	pause time.Duration
}

// declared is one limit of an entry.
type declared struct {
	limit limiter.Limit
	// periods is the periodsOf the checks that brought it.
	periods uint64
	// used is set by checks, which would be slower if they read the clock. Sweep turns it into seen.
	used atomic.Bool
	seen time.Time
}

// raise writes only if it must, so that the cores can share the flag.
func raise(flag *atomic.Bool) {
	if !flag.Load() {
		flag.Store(true)
	}
}

// Note records a check with valid inline limits. keySource may be empty. It keeps no memory of its arguments.
func (l *List) Note(r *policy.Request, keySource, result string) {
	e := l.entry(cmp.Or(r.Limit.Name, policy.InlineName))
	periods := periodsOf(r)
	l.noteLimit(e, r.Limit, periods)
	if r.MoreLimits != nil {
		for i := range *r.MoreLimits {
			l.noteLimit(e, &(*r.MoreLimits)[i], periods)
		}
	}
	if keySource != "" && keySource != *e.keySource.Load() {
		copied := strings.Clone(keySource)
		e.keySource.Store(&copied)
	}

	decisions := &l.other
	if e.kept.Load() {
		decisions = &e.decisions
	}
	if i := slices.Index(results[:], result); i >= 0 {
		decisions[i].Add(1)
	}
}

// NoteDenied counts a check that the named limit has denied for good. Note also counts the attempts of a caller that waits.
func (l *List) NoteDenied(name string) {
	known, found := l.byName.Load(cmp.Or(name, policy.InlineName))
	if found && known.(*entry).kept.Load() {
		known.(*entry).newlyDenied.Add(1)
	} else {
		l.otherDenied.Add(1)
	}
}

// periodsOf hashes the periods of r's limits, in any order. It tells checks that bring "2/min;100/h" from
// those that bring one rate or the other. The result travels between nodes.
func periodsOf(r *policy.Request) uint64 {
	hash := func(period time.Duration) uint64 {
		spread := uint64(period) * 0x9e3779b97f4a7c15
		return spread ^ spread>>32
	}
	sum := hash(r.Limit.Period)
	if r.MoreLimits != nil {
		for i := range *r.MoreLimits {
			sum += hash((*r.MoreLimits)[i].Period)
		}
	}
	return sum
}

func (l *List) entry(name string) *entry {
	if known, found := l.byName.Load(name); found {
		e := known.(*entry)
		raise(&e.repeated)
		return e
	}

	e := &entry{name: strings.Clone(name), first: time.Now()}
	e.keySource.Store(new(""))
	e.limits.Store(new([]*declared))
	l.mu.Lock()
	defer l.mu.Unlock()
	if known, found := l.byName.Load(name); found {
		return known.(*entry)
	}
	l.placeLocked(e)
	l.byName.Store(e.name, e)
	return e
}

func (l *List) placeLocked(e *entry) {
	e.kept.Store(len(l.kept) < maxKept)
	switch {
	case len(l.kept) < maxKept:
		l.kept = append(l.kept, e)
	case len(l.recent) < maxRecent:
		l.recent = append(l.recent, e)
	default:
		l.advanceHandLocked()
		l.byName.Delete(l.recent[l.hand].name)
		l.recent[l.hand] = e
		l.completeSince = time.Time{}
	}
}

// advanceHandLocked moves hand to the recent name to replace, by the clock (second chance) algorithm. That
// is the next one that was not used again since the hand last passed it, or the last one of a full round.
func (l *List) advanceHandLocked() {
	for range maxRecent {
		l.hand = (l.hand + 1) % maxRecent
		wasRepeated := l.recent[l.hand].repeated.Swap(false)
		if !wasRepeated {
			return
		}
	}
}

func (l *List) noteLimit(e *entry, limit *limiter.Limit, periods uint64) {
	for _, d := range *e.limits.Load() {
		if sameRate(&d.limit, limit) && d.periods == periods {
			raise(&d.used)
			return
		}
	}

	d := &declared{limit: *limit, periods: periods}
	d.limit.Name = e.name
	d.limit.UnitName = strings.Clone(limit.UnitName)
	d.used.Store(true)
	l.mu.Lock()
	defer l.mu.Unlock()
	limits := slices.Clone(*e.limits.Load()) // checks read the stored slice without the lock
	limits = append(limits, d)
	if len(limits) > mostForms(e.name) {
		limits = limits[1:] // drop the oldest
	}
	e.limits.Store(&limits)
}

// mostForms returns how many limits are listed under a name, which has no prefix.
func mostForms(name string) int {
	if name == policy.InlineName {
		return maxUnnamedForms
	}
	return maxForms
}

func sameRate(a, b *limiter.Limit) bool {
	return a.Period == b.Period && a.Count == b.Count && a.Algorithm == b.Algorithm && a.Burst == b.Burst
}

// Sweep dates the recent checks, and drops what has long been unused. It must be called regularly.
func (l *List) Sweep(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.sweptAt) < time.Second {
		return
	}
	l.sweptAt = now
	if l.completeSince.IsZero() {
		l.completeSince = now
	}

	var active, idle []*entry
	for _, e := range slices.Concat(l.kept, l.recent) {
		seen, listed := e.sweepLocked(now)
		switch {
		case !listed:
			l.byName.Delete(e.name)
		case now.Sub(seen) < idleTime:
			active = append(active, e)
		default:
			idle = append(idle, e)
		}
	}
	l.kept = nil
	l.recent = nil
	for _, e := range slices.Concat(active, idle) {
		l.placeLocked(e)
	}
}

// sweepLocked returns when e was last used, and whether it has a limit left.
func (e *entry) sweepLocked(now time.Time) (seen time.Time, listed bool) {
	all := *e.limits.Load()
	if len(all) == 0 {
		return now, true // its first check is about to add one
	}
	var live []*declared
	for _, d := range all {
		if d.used.Swap(false) {
			d.seen = now
		}
		if now.Sub(d.seen) < max(d.limit.Period, minLife) {
			live = append(live, d)
		}
		if d.seen.After(seen) {
			seen = d.seen
		}
	}
	e.limits.Store(&live)

	if !e.last.IsZero() {
		e.pause = max(e.pause, seen.Sub(e.last))
	}
	e.last = seen
	return seen, len(live) > 0
}

// Decisions returns the node's counts by name and result.
func (l *List) Decisions() map[string]map[string]uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	byName := map[string]map[string]uint64{OtherNames: l.other.byResult()}
	for _, e := range l.kept {
		byName[e.name] = e.decisions.byResult()
	}
	return byName
}

// AddTotals adds the node's counts to totals, for the dashboard. A name that is no longer kept has counts too,
// or they would seem new when it is kept again.
func (l *List) AddTotals(totals map[activity.Key]uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range slices.Concat(l.kept, l.recent) {
		for i, result := range results {
			if n := e.decisions[i].Load(); n > 0 {
				totals[activity.InlineKey(e.name, result)] = n
			}
		}

		// One reading goes into both the name's count and the sum, so that no check seems to lack a name.
		n := e.newlyDenied.Swap(0)
		e.denied += n
		l.keptDenied += n
		if e.denied > 0 {
			totals[activity.InlineDeniedBy(e.name)] = e.denied
		}
	}
	if n := l.keptDenied + l.otherDenied.Load(); n > 0 {
		totals[activity.Key{Kind: activity.DeniedBy, Policy: policy.InlineName}] = n
	}
}

func (c *counts) byResult() map[string]uint64 {
	byResult := make(map[string]uint64, len(results))
	for i, result := range results {
		byResult[result] = c[i].Load()
	}
	return byResult
}
