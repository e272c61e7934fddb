package inlinelist

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// Service is the name under which [List.Serve] must be registered.
	Service = "inline-policies"
	timeout = time.Second
)

// row is one limit in a member's answer.
type row struct {
	Name      string
	KeySource string `json:",omitempty"`
	// Limit has one element. Only the list type keeps all settings in JSON.
	Limit policy.LimitSpecs
	// Periods is the periodsOf the checks that brought it.
	Periods uint64 `json:",omitempty"`
	// Idle is about how long ago a check last declared it.
	Idle time.Duration
	// Checks is 0 unless the member keeps the name.
	Checks uint64
}

// Serve answers a member that asks for the policy whose name is the request, or for all.
func (l *List) Serve(_ context.Context, _ string, request []byte) ([]byte, error) {
	return json.Marshal(l.rows(strings.TrimPrefix(string(request), policy.InlinePrefix)))
}

func (l *List) rows(name string) (rows []row) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range slices.Concat(l.kept, l.recent) {
		if name != "" && name != e.name {
			continue
		}
		r := row{Name: policy.InlinePrefix + e.name, KeySource: *e.keySource.Load()}
		for i := range e.decisions {
			r.Checks += e.decisions[i].Load()
		}
		for _, d := range slices.Backward(*e.limits.Load()) {
			r.Limit = policy.LimitSpecs{policy.SpecOf(&d.limit)}
			r.Periods = d.periods
			r.Idle = time.Since(d.seen)
			if d.used.Load() {
				r.Idle = 0
			}
			rows = append(rows, r)
		}
	}
	return rows
}

// Gather returns the inline policies that the members list, sorted by name. If name is not empty, it returns at
// most that policy. A member that does not answer is left out, because others usually serve the same routes.
func Gather(ctx context.Context, calls *peercall.Exchange, name string) []policy.Inline {
	var all []row
	for _, reply := range calls.CallAll(ctx, Service, []byte(name), timeout) {
		var rows []row
		if reply.Err == nil && json.Unmarshal(reply.Body, &rows) == nil {
			all = append(all, rows...)
		}
	}
	return merge(all)
}

// merge takes the latest limit of each name and period, lists the others as occasional, and keeps the busiest names.
func merge(rows []row) (policies []policy.Inline) {
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Idle, b.Idle)) })
	checks := make(map[string]uint64)
	var periods uint64 // of the first row of the last policy that has them
	for i := range rows {
		r := &rows[i]
		if len(r.Limit) != 1 {
			continue
		}
		limit, err := r.Limit[0].Limit()
		if err != nil {
			continue // a later release has declared it
		}
		if _, found := checks[r.Name]; !found {
			policies = append(policies, policy.Inline{Name: r.Name})
			periods = 0
		}
		checks[r.Name] = max(checks[r.Name], r.Checks)

		p := &policies[len(policies)-1]
		p.KeySource = cmp.Or(p.KeySource, r.KeySource)
		at, found := slices.BinarySearchFunc(p.Limits, limit, func(a, b limiter.Limit) int { return cmp.Compare(a.Period, b.Period) })
		if !found && len(p.Limits) < policy.MaxInlineLimits {
			p.Limits = slices.Insert(p.Limits, at, limit)
		}

		// The rows of a name begin with the latest, so a row that differs from those before it is occasional.
		periods = cmp.Or(periods, r.Periods)
		otherPeriods := r.Periods != periods
		otherCount := found && !sameRate(&p.Limits[at], &limit)
		isNew := !slices.ContainsFunc(p.Occasional, func(l limiter.Limit) bool { return sameRate(&l, &limit) })
		hasRoom := len(p.Occasional) < mostForms(strings.TrimPrefix(p.Name, policy.InlinePrefix))
		if (otherPeriods || otherCount) && isNew && hasRoom {
			p.Occasional = append(p.Occasional, limit)
		}
	}

	return busiest(policies, checks)
}

// busiest returns as many policies as one node can list, sorted by name. It prefers those with the most checks.
func busiest(policies []policy.Inline, checks map[string]uint64) []policy.Inline {
	slices.SortStableFunc(policies, func(a, b policy.Inline) int { return cmp.Compare(checks[b.Name], checks[a.Name]) })
	policies = policies[:min(len(policies), maxKept+maxRecent)]
	slices.SortFunc(policies, func(a, b policy.Inline) int { return cmp.Compare(a.Name, b.Name) })
	return policies
}
