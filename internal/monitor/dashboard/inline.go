package dashboard

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/internal/monitor/activity"
	"github.com/murmurate/murmurate/policy"
)

// InlineReport returns the use of each one-line limit that had checks in the window, the busiest first.
// Unlike a Report, it is only for administrators, because it has the names.
func (s *Service) InlineReport(ctx context.Context, w Window) []Policy {
	s.refresh(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.chartLocked(w, s.now())
	return c.inlineLimits()
}

func (c *chart) inlineLimits() []Policy {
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
		keyOf := func(outcome string) activity.Key { return activity.InlineKey(name, outcome) }
		list = append(list, Policy{Name: policy.InlinePrefix + name, Series: c.seriesOf(keyOf), Limits: []Limit{}})
	}
	return list
}
