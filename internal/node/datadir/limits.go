package datadir

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/journal"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The one record of limitsBucket lists the durable limits that were last in force, and the
// earlier ones whose counts may still be stored, as JSON.
const (
	limitsBucket = journal.Bucket("limits")
	limitsKey    = "durable"
)

// knownLimit is a limit as far as its counters depend on it.
type knownLimit struct {
	Policy  string   `json:"policy"`
	Key     []string `json:"key,omitempty"`
	Name    string   `json:"name"`
	Counter string   `json:"counter"`
	Tag     uint64   `json:"tag"`
	// Kind is the algorithm and the period as a file has them.
	Kind   string        `json:"kind,omitempty"`
	Period time.Duration `json:"period,omitempty"`
	// OrphanedUntil is set if the limit is no longer in force: when its counts have expired, in Unix ns.
	OrphanedUntil int64 `json:"orphaned_until,omitempty"`

	limit limiter.Limit // not stored
}

// kindOf returns the Kind of a knownLimit.
func kindOf(l *limiter.Limit) string {
	spec := policy.SpecOf(l)
	if l.Unit == limiter.Money {
		return fmt.Sprintf("algorithm %v, period %s, unit %s", l.Algorithm, spec.Period, spec.Unit)
	}
	return fmt.Sprintf("algorithm %v, period %s", l.Algorithm, spec.Period)
}

// limitsOf returns one limit for each counter of set, including those of tiers and overrides.
func limitsOf(set *policy.Set) (all []knownLimit) {
	for _, p := range set.Policies() {
		index := make(map[uint64]int)
		add := func(limits []limiter.Limit) {
			for _, l := range limits {
				own := p.LimitNamed(l.Name)
				l.Name = own.Name
				l.Counter = own.Counter
				if i, seen := index[l.Tag()]; seen {
					all[i].limit.Durable = all[i].limit.Durable || l.Durable
					continue
				}
				index[l.Tag()] = len(all)
				all = append(all, knownLimit{
					Policy: p.Name, Key: p.Key, Name: l.Name, Counter: cmp.Or(l.Counter, l.Name), Tag: l.Tag(),
					Kind: kindOf(&l), Period: l.Period, limit: l,
				})
			}
		}
		add(p.Limits)
		for i := range p.Tiers.Sets {
			add(p.Tiers.Sets[i].Limits)
		}
		for i := range p.Overrides {
			add(p.Overrides[i].Limits)
		}
	}
	return all
}

// CheckLimits warns about each durable limit whose counts set does not read, and that was in
// force at the previous call, or in the node's previous run. It must not run twice at once.
func (d *Dir) CheckLimits(set *policy.Set, log *slog.Logger) {
	now := limitsOf(set)
	byPolicy := make(map[string][]knownLimit)
	for _, l := range now {
		byPolicy[l.Policy] = append(byPolicy[l.Policy], l)
	}
	if d.limits == nil {
		d.limits = d.storedLimits(now, log)
	}
	var before []knownLimit
	_ = json.Unmarshal(d.limits, &before) // a damaged record costs only the warning
	var orphans, restored []knownLimit
	wall := time.Now().UnixNano()
	before = slices.DeleteFunc(before, func(old knownLimit) bool {
		switch {
		case old.OrphanedUntil < wall:
		case old.fix(byPolicy[old.Policy], nil) != "":
			orphans = append(orphans, old)
		default:
			restored = append(restored, old)
			log.Info("a durable limit has its former counts again; what was used in between is not added", "policy", old.Policy, "counter", old.Counter)
		}
		return old.OrphanedUntil != 0
	})
	for _, old := range before {
		fix := old.fix(byPolicy[old.Policy], before)
		if fix == "" || slices.ContainsFunc(restored, func(r knownLimit) bool { return old.gaveWayTo(&r, byPolicy) }) {
			continue
		}
		log.Warn("a durable limit has lost its counts, so every key starts from zero", "policy", old.Policy, "limit", old.Name,
			"fix", fix+"; the counts stay stored until their period ends")
		old.OrphanedUntil = wall + int64(old.Period+longestMonthExcess)
		orphans = append(orphans, old)
	}
	durable := slices.DeleteFunc(now, func(l knownLimit) bool { return !l.limit.Durable })
	record, _ := json.Marshal(append(durable, orphans...)) // strings and numbers cannot fail
	if d.journal != nil && string(record) != cmp.Or(string(d.limits), "[]") {
		d.journal.Bucket(limitsBucket).PutSoon(map[string][]byte{limitsKey: record})
	}
	d.limits = record
}

// longestMonthExcess is how much longer than its nominal period a calendar window can be.
const longestMonthExcess = 25 * time.Hour

// gaveWayTo reports whether old was lost by undoing the change that had orphaned restored.
func (old *knownLimit) gaveWayTo(restored *knownLimit, now map[string][]knownLimit) bool {
	return old.Policy == restored.Policy || len(now[old.Policy]) == 0
}

// fix says how the counts of old would apply again, given the limits that its policy has now.
// It is empty if they still apply.
func (old *knownLimit) fix(now, before []knownLimit) string {
	if len(now) == 0 {
		return fmt.Sprintf("if the policy was renamed, name it %q again", old.Policy)
	}
	if !slices.Equal(old.Key, now[0].Key) {
		return fmt.Sprintf("clients whose key is different now get their counts back with the former key, %q", old.Key)
	}
	if slices.ContainsFunc(now, func(l knownLimit) bool { return l.Tag == old.Tag }) {
		return ""
	}
	for _, l := range now {
		isNew := !slices.ContainsFunc(before, func(b knownLimit) bool { return b.Policy == l.Policy && b.Tag == l.Tag })
		l.limit.Counter = old.Counter
		if isNew && l.limit.Tag() == old.Tag {
			return fmt.Sprintf("if it is now called %s, add `counter: %s` to that limit", l.limit.Name, old.Counter)
		}
	}
	return fmt.Sprintf("give the policy a limit with the name or counter %s, %s", old.Counter, old.Kind)
}

// storedLimits returns the record of the previous run. A directory of an earlier release has
// none, so the record is guessed from its counters: they may be those of an unnamed limit.
func (d *Dir) storedLimits(now []knownLimit, log *slog.Logger) []byte {
	if d.journal == nil {
		return nil
	}
	if all, _ := d.journal.Bucket(limitsBucket).All(); all[limitsKey] != nil {
		return all[limitsKey]
	}
	unknown := maps.Clone(d.tags)
	for _, l := range now {
		delete(unknown, l.Tag)
	}
	var guessed []knownLimit
	for _, l := range now {
		l.limit.Counter = l.Policy
		if unknown[l.limit.Tag()] {
			delete(unknown, l.limit.Tag())
			guessed = append(guessed, knownLimit{Policy: l.Policy, Key: l.Key, Name: l.Policy, Counter: l.Policy, Tag: l.limit.Tag(), Kind: l.Kind, Period: l.Period})
		}
	}
	if overrides, _ := d.overrides.All(); len(unknown) > 0 && len(overrides) == 0 { // an override can have its own period
		log.Warn("the data directory has counts of durable limits that no policy has", "limits", len(unknown),
			"fix", "if a limit was renamed, add `counter: FORMER_NAME` to it; the counts stay stored until their period ends")
	}
	if guessed == nil {
		return nil
	}
	record, _ := json.Marshal(guessed) // strings and numbers cannot fail
	return record
}
