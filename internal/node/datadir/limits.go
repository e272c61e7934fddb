package datadir

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/configdiff"
	"github.com/murmurate/murmurate/journal"
	"github.com/murmurate/murmurate/policy"
)

// The one record of limitsBucket lists the durable limits that were last in force, and the
// earlier ones whose counts may still be stored, as JSON.
const (
	limitsBucket = journal.Bucket("limits")
	limitsKey    = "durable"
)

// knownLimit is an element of that record.
type knownLimit struct {
	configdiff.Counter
	// OrphanedUntil is set if the limit is no longer in force: when its counts have expired, in Unix ns.
	OrphanedUntil int64 `json:"orphaned_until,omitempty"`
}

// decodeLimits splits a record into the limits that were in force, and the earlier ones.
func decodeLimits(record []byte) (inForce []configdiff.Counter, orphans []knownLimit) {
	var all []knownLimit
	_ = json.Unmarshal(record, &all) // the log has checksums, so this fails only if there is no record
	for _, l := range all {
		l.Durable = true // a record of release 0.5 or earlier does not say so
		if l.OrphanedUntil == 0 {
			inForce = append(inForce, l.Counter)
		} else {
			orphans = append(orphans, l)
		}
	}
	return inForce, orphans
}

// GuardStart returns an error if set would lose the counts of a policy that was protected in the
// node's previous run. It writes nothing. Call it before [Dir.LoadSnapshot], which consumes the snapshot.
func (d *Dir) GuardStart(set *policy.Set) error {
	if d.journal == nil {
		return nil
	}
	all, err := d.journal.Bucket(limitsBucket).All()
	if err != nil {
		return fmt.Errorf("data directory %s: reading its record of limits: %w", d.path, err)
	}
	d.limits = all[limitsKey]
	if err := d.GuardLimits(set); err != nil {
		return fmt.Errorf("data directory %s: %w; if this node was down during that deploy, start it once with that policy, "+
			"or, if the other nodes are running with the change, with an empty data directory", d.path, err)
	}
	return nil
}

// GuardLimits returns an error if set would lose the counts of a protected policy that is in force.
// It must not run at the same time as [Dir.CheckLimits].
func (d *Dir) GuardLimits(set *policy.Set) error {
	before, _ := decodeLimits(d.limits)
	return configdiff.Refusal(configdiff.Lost(before, configdiff.Counters(set)))
}

// Orphans returns the durable limits that are no longer in force, but whose counts may still be stored.
// It must not run at the same time as [Dir.CheckLimits].
func (d *Dir) Orphans() (counters []configdiff.Counter) {
	_, orphans := decodeLimits(d.limits)
	now := time.Now().UnixNano()
	for _, o := range orphans {
		if o.OrphanedUntil >= now {
			counters = append(counters, o.Counter)
		}
	}
	return counters
}

// CheckLimits records that set is in force. It warns about each durable limit whose counts set does not
// keep, and that was in force at the previous call, or in the node's previous run. It must not run twice at once.
func (d *Dir) CheckLimits(set *policy.Set, log *slog.Logger) {
	now := configdiff.Counters(set)
	if d.limits == nil {
		d.limits = d.guessLimits(now, log)
	}
	before, orphans := decodeLimits(d.limits)
	wall := time.Now().UnixNano()
	orphans, restored := reviewOrphans(orphans, now, wall)
	for _, r := range restored {
		log.Info("a durable limit has its former counts again; what was used in between is not added", "policy", r.Policy, "counter", r.Counter)
	}

	for _, loss := range configdiff.Lost(before, now) {
		switch {
		case loss.InMemory:
			log.Warn("a limit is no longer durable, so a crash can lose its counts", "policy", loss.Policy, "limit", loss.Limit, "fix", loss.Fix)
		case loss.Possible:
			log.Warn("a durable limit may have lost some counts", "policy", loss.Policy, "limit", loss.Limit, "problem", loss.Problem, "fix", loss.Fix)
		case !lostByUndo(restored, loss.Policy, set):
			log.Warn("a durable limit has lost its counts", "policy", loss.Policy, "limit", loss.Limit, "problem", loss.Problem,
				"fix", loss.Fix+"; the counts stay stored until their period ends")
			expiry := wall + int64(loss.Counter.Period+longestMonthExcess)
			orphans = append(orphans, knownLimit{Counter: *loss.Counter, OrphanedUntil: expiry})
		}
	}
	for _, w := range configdiff.Respelled(before, now) {
		log.Warn("check this change", "policy", w.Policy, "problem", w.Problem, "fix", w.Fix)
	}
	d.saveLimits(now, orphans)
}

// longestMonthExcess is how much longer than its nominal period a calendar window can be.
const longestMonthExcess = 25 * time.Hour

// reviewOrphans drops the orphans whose counts have expired, and separates those whose counts apply again.
func reviewOrphans(orphans []knownLimit, now []configdiff.Counter, wall int64) (remaining []knownLimit, restored []configdiff.Counter) {
	for _, o := range orphans {
		switch {
		case o.OrphanedUntil < wall:
			// Its counts have expired.
		case o.AppliesIn(now):
			restored = append(restored, o.Counter)
		default:
			remaining = append(remaining, o)
		}
	}
	return remaining, restored
}

// lostByUndo reports whether a limit of the named policy was lost by undoing the change that had orphaned one of restored.
func lostByUndo(restored []configdiff.Counter, policyName string, set *policy.Set) bool {
	if len(restored) == 0 {
		return false
	}
	_, err := set.Policy(policyName)
	isGone := err != nil
	return isGone || slices.ContainsFunc(restored, func(r configdiff.Counter) bool { return r.Policy == policyName })
}

// saveLimits replaces the record.
func (d *Dir) saveLimits(now []configdiff.Counter, orphans []knownLimit) {
	all := []knownLimit{}
	for _, c := range now {
		if c.Durable {
			all = append(all, knownLimit{Counter: c})
		}
	}
	all = append(all, orphans...)
	record, _ := json.Marshal(all) // strings and numbers cannot fail
	unchanged := string(record) == cmp.Or(string(d.limits), "[]")
	d.limits = record
	if d.journal != nil && !unchanged {
		d.journal.Bucket(limitsBucket).PutSoon(map[string][]byte{limitsKey: record}) // a full disk must not stop the start
	}
}

// guessLimits stands in for the record in a directory of an earlier release, which has none.
// Its counters may be those of an unnamed limit.
func (d *Dir) guessLimits(now []configdiff.Counter, log *slog.Logger) []byte {
	if d.journal == nil {
		return nil
	}
	unknown := maps.Clone(d.tags)
	for _, c := range now {
		delete(unknown, c.Tag)
	}
	var guessed []configdiff.Counter
	for _, c := range now {
		if unnamed := c.Unnamed(); unknown[unnamed.Tag] {
			delete(unknown, unnamed.Tag)
			guessed = append(guessed, unnamed)
		}
	}
	overrides, _ := d.overrides.All()
	mayBelongToOverride := len(overrides) > 0 // an override can have its own period
	if len(unknown) > 0 && !mayBelongToOverride {
		log.Warn("the data directory has counts of durable limits that no policy has", "limits", len(unknown),
			"fix", "if a limit was renamed, add `counter: FORMER_NAME` to it; the counts stay stored until their period ends")
	}
	if guessed == nil {
		return nil
	}
	record, _ := json.Marshal(guessed) // strings and numbers cannot fail
	return record
}
