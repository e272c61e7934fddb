package dashboard

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/policy"
)

// InlineReport returns the use of each one-line limit that had checks in the window, the busiest first.
// Unlike a Report, it is only for administrators, because it has the names.
func (s *Service) InlineReport(ctx context.Context, w Window) []Policy {
	return s.InlineReportFor(ctx, w, Viewer{})
}

// InlineReportFor returns the rows of InlineReport that v may see, with the series that it selects.
func (s *Service) InlineReportFor(ctx context.Context, w Window, v Viewer) []Policy {
	s.refresh(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.chartLocked(w, s.now())
	list := c.inlineLimits(v.Scope)
	selected := v.Selection.among(list)
	for i := range list {
		if limit := &list[i]; selected[limit.Name] {
			limit.Series = c.inlineSeries(limit.Name)
		}
	}
	return list
}

// inlineSeries returns the series of a one-line limit, whose name has its prefix.
func (c *chart) inlineSeries(name string) Series {
	name = strings.TrimPrefix(name, policy.InlinePrefix)
	return c.seriesOf(func(outcome string) activity.Key { return activity.InlineKey(name, outcome) })
}

// inlineLimits lists the one-line limits in scope, without their series.
func (c *chart) inlineLimits(scope *policy.Scope) []Policy {
	checks := make(map[string]uint64)
	for key, column := range c.table.Columns {
		if !key.IsInline() {
			continue
		}
		if n := c.sum(column); n > 0 {
			checks[key.Name] += n
		}
	}
	busiestFirst := func(a, b string) int { return cmp.Or(cmp.Compare(checks[b], checks[a]), cmp.Compare(a, b)) }

	list := []Policy{}
	for _, name := range slices.SortedFunc(maps.Keys(checks), busiestFirst) {
		list = append(list, Policy{Name: policy.InlinePrefix + name, Limits: []Limit{}})
	}
	return policiesWithin(list, scope)
}
