package store

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
)

// The one record of limitsBucket is a JSON list of knownLimit.
const (
	limitsBucket = Bucket("limits")
	limitsKey    = "durable"
)

// Limits is what a directory remembers of the node's limits.
type Limits struct {
	// InForce are the durable limits of the node's last run.
	InForce []diff.Counter
	// History is the rest of what package guard stores. It is nil if release 0.7 or earlier ran last.
	History json.RawMessage
	// Orphans are the limits that such a release had before those in force.
	Orphans []diff.Counter
}

// knownLimit is an element of the record.
type knownLimit struct {
	diff.Counter
	// OrphanedUntil is set if the limit is no longer in force: when its counts have expired, in Unix ns.
	OrphanedUntil int64 `json:"orphaned_until,omitempty"`
	// History is set in one element, which is no limit. That looks like an expired orphan, so release 0.7
	// deletes it after a rollback, and the next upgrade does not find a history that is out of date.
	History json.RawMessage `json:"history,omitempty"`
}

// LoadLimits reads the record of limits. Call it after [Dir.StartLedger]. now are the counters that the
// node is to run with.
func (d *Dir) LoadLimits(now []diff.Counter) (limits Limits, err error) {
	if d.journal == nil {
		return limits, nil
	}
	records, err := d.journal.Bucket(limitsBucket).All()
	if err != nil {
		return limits, fmt.Errorf("data directory %s: reading its record of limits: %w", d.path, err)
	}
	d.limits = records[limitsKey]
	if d.limits == nil {
		return Limits{InForce: d.guessLimits(now)}, nil
	}
	return decodeLimits(d.limits), nil
}

func decodeLimits(record []byte) (limits Limits) {
	var all []knownLimit
	_ = json.Unmarshal(record, &all) // the log has checksums
	for _, l := range all {
		l.Durable = true // a record of release 0.5 or earlier does not say so
		switch {
		case l.History != nil:
			limits.History = l.History
		case l.OrphanedUntil == 0:
			limits.InForce = append(limits.InForce, l.Counter)
		default:
			limits.Orphans = append(limits.Orphans, l.Counter)
		}
	}
	return limits
}

// SaveLimits replaces the record. It must not run twice at once.
func (d *Dir) SaveLimits(inForce []diff.Counter, history json.RawMessage) {
	if d.journal == nil {
		return
	}
	var all []knownLimit
	for _, c := range inForce {
		all = append(all, knownLimit{Counter: c})
	}
	all = append(all, knownLimit{OrphanedUntil: 1, History: history})
	record, _ := json.Marshal(all) // strings and numbers cannot fail
	if !bytes.Equal(record, d.limits) {
		d.limits = record
		// A full disk must not stop the start. The record is written no later than the next count.
		d.journal.Bucket(limitsBucket).PutSoon(map[string][]byte{limitsKey: record})
	}
}

// HasResets reports whether the directory knows of a reset of a whole policy.
func (d *Dir) HasResets() bool {
	if d.journal == nil {
		return false
	}
	saved, _ := d.overrides.All() // the start reads them again, and reports an error
	return slices.ContainsFunc(overridesInForce(saved), overrideindex.IsReset)
}

// guessLimits stands in for the record in a directory of an earlier release, which has none.
// Its counters may be those of an unnamed limit.
func (d *Dir) guessLimits(now []diff.Counter) (guessed []diff.Counter) {
	unknown := maps.Clone(d.tags)
	for _, c := range now {
		delete(unknown, c.Tag)
	}
	for _, c := range now {
		if unnamed := c.Unnamed(); unknown[unnamed.Tag] {
			delete(unknown, unnamed.Tag)
			guessed = append(guessed, unnamed)
		}
	}
	overrides, _ := d.overrides.All()
	mayBelongToOverride := len(overrides) > 0 // an override can have its own period
	if len(unknown) > 0 && !mayBelongToOverride {
		d.log.Warn("the data directory has counts of durable limits that no policy has", "limits", len(unknown),
			"fix", "if a limit was renamed, add `counter: FORMER_NAME` to it; the counts stay stored until their period ends")
	}
	return guessed
}
