package dashboard

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
)

// denials returns Report.Denials.
func (c *chart) denials(v Viewer) []Denials {
	// The counters form a tree: all denied checks, those of each cause, and under policy.InlineName those of each
	// name. A row keeps the checks that have no finer one. A scope has only leaves, so nothing is subtracted there.
	unnamed := Denials{Policy: policy.InlineName}
	checks := make(map[Denials]int64) // by a row without its Checks
	if v.Scope == nil {
		checks[Denials{}] = c.checksWith(observe.ResultDenied)
		checks[Denials{Shadow: true}] = c.checksWith(observe.ResultShadowDenied)
	}
	for key, column := range c.table.Columns {
		if !isDenialWithin(key, v.Scope) {
			continue
		}
		row := rowOf(key)
		whole := Denials{Shadow: row.Shadow}
		if key.IsInline() {
			whole = unnamed
			if !v.InlineNames {
				row = unnamed
			}
		}

		n := int64(c.sum(column))
		checks[row] += n
		if v.Scope == nil {
			checks[whole] -= n
		}
	}

	rows := []Denials{}
	for row, n := range checks {
		if n > 0 {
			row.Checks = uint64(n)
			rows = append(rows, row)
		}
	}
	slices.SortFunc(rows, compareDenials)
	return rows
}

func (c *chart) checksWith(outcome string) int64 {
	return int64(c.sum(c.table.Columns[activity.Key{Kind: activity.Checks, Name: outcome}]))
}

// isDenialWithin reports whether key counts the checks that a policy or a one-line limit in scope has denied.
func isDenialWithin(key activity.Key, scope *policy.Scope) bool {
	countsDenials := key.Kind == activity.DeniedBy || key.Kind == activity.ShadowDeniedBy || key == activity.InlineDeniedBy(key.Name)
	if !countsDenials {
		return false
	}
	name := rowOf(key).Policy
	if name == policy.InlineName {
		return scope == nil // it has the one-line limits of all teams
	}
	return scope.Has(name)
}

// rowOf returns the row for a counter of denied checks, without its Checks.
func rowOf(key activity.Key) Denials {
	row := Denials{Policy: key.Policy, Shadow: key.Kind == activity.ShadowDeniedBy}
	switch {
	case key.IsInline():
		row.Policy = policy.InlinePrefix + key.Name
	case key.Name == activity.Blocked:
		row.Reason = "blocked"
	case key.Name == activity.Paused:
		row.Reason = "paused"
	default:
		row.Limit = key.Name
	}
	return row
}

// compareDenials puts the largest rows first, and those in shadow after all others.
func compareDenials(a, b Denials) int {
	switch {
	case a.Shadow == b.Shadow:
		return cmp.Or(cmp.Compare(b.Checks, a.Checks), cmp.Compare(a.Policy, b.Policy), cmp.Compare(a.Limit, b.Limit), cmp.Compare(a.Reason, b.Reason))
	case a.Shadow:
		return 1
	default:
		return -1
	}
}
