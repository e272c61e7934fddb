package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/overrides"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/policy"
)

// restoreOverrides adds the overrides and policy resets that the cluster lacks.
//
// A restored reset hides what the cluster has counted for the policy, so those counts are
// copied to the new subjects: before the change, in case the restore is interrupted, and
// after it, for the checks in between.
func (r *restorer) restoreOverrides(ctx context.Context, progress func()) error {
	r.storage = newStorage(r.manifest.Policies, r.quotaLimits())
	r.sources = sourcesOf(ledger.OwnSource)
	resets, carry := r.missingResets()
	if err := r.copyCounts(ctx, carry, progress); err != nil {
		return err
	}
	overrides := r.missingOverrides()
	if err := r.set(append(overrides, resets...)); err != nil {
		return err
	}
	r.report.Overrides.Restored = int64(len(overrides))
	r.report.PolicyResets.Restored = int64(len(resets))
	if err := r.pushOverrides(ctx); err != nil {
		return err
	}
	return r.copyCounts(ctx, carry, progress)
}

func (r *restorer) set(records []overrides.Override) error {
	if len(records) == 0 {
		return nil
	}
	if !r.enter() {
		return r.node.ErrClosed
	}
	defer r.running.Done()
	return r.node.Overrides.SetAll(records)
}

// missingResets returns the records of the backup's resets that are later than the
// cluster's, and where the cluster's counts must go to outlive them.
func (r *restorer) missingResets() (records []overrides.Override, carry moves) {
	index := r.node.Index
	limits := r.quotaLimits()
	current := index.Resets()
	carry = newMoves()
	for _, p := range r.manifest.Policies {
		switch reset := resetOf(&p); {
		case p.ResetVersion == 0:
		case reset.Compare(current[p.Name]) <= 0:
			r.report.PolicyResets.Kept++
		default:
			subject, value := overrideindex.RestoredResetRecord(p.Name, reset)
			records = append(records, overrides.Override{Subject: subject, Value: value})
			carry.add(index, p.Name, limits[p.Name], current[p.Name], reset)
		}
	}
	return records, carry
}

// missingOverrides returns the backup's overrides that have not expired, and whose keys have none.
func (r *restorer) missingOverrides() (records []overrides.Override) {
	wall := r.node.Clock.Now().Wall
	now := time.Now()
	set := r.node.Policies()
	unknown := make(map[string]bool)
	different := 0
	for _, o := range r.manifest.Overrides {
		policyName, occupant := r.node.Index.Occupant(o.Subject, o.Value)
		switch {
		case o.Expires != 0 && o.Expires <= wall:
			r.report.Overrides.Expired++
			continue
		case occupant != nil:
			r.report.Overrides.Kept++
			if !occupant.Equals(o.Value) {
				different++
			}
		case o.Expires == 0:
			records = append(records, overrides.Override{Subject: o.Subject, Value: o.Value})
		default:
			records = append(records, overrides.Override{Subject: o.Subject, Value: o.Value, Expires: now.Add(time.Duration(o.Expires - wall))})
		}
		if _, err := set.Policy(policyName); err != nil && !policy.IsInline(policyName) {
			unknown[policyName] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(unknown)) {
		r.warn("policy %q does not exist: its overrides apply only if it returns", name)
	}
	if different > 0 {
		r.warn("overrides that differ from the backup's were kept (%d): to replace one, remove it and restore again", different)
	}
	return records
}

func (r *restorer) warn(format string, args ...any) {
	r.report.Warnings = append(r.report.Warnings, fmt.Sprintf(format, args...))
}

// copyCounts writes the cluster's own counts again under other subjects.
func (r *restorer) copyCounts(ctx context.Context, to moves, progress func()) error {
	if len(to.byScope) == 0 {
		return nil
	}
	return r.scan(ctx, func(counts []backupfile.Entry) error {
		counts = slices.DeleteFunc(counts, func(c backupfile.Entry) bool { return !c.IsCount() || to.apply(c) == nil })
		for batch := range slices.Chunk(counts, batchCounts) {
			if _, err := r.raise(ctx, batch, to); err != nil {
				return err
			}
		}
		progress()
		return nil
	})
}
