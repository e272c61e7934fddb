package middleware

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"sync"

	"github.com/murmurate/murmurate/policy"
)

var (
	errNoReports  = errors.New("httpapi: the cost is not charged, because the middleware has no WithReportedCosts")
	errLateReport = errors.New("httpapi: the cost is not charged, because the handler has already returned")
)

// ReportCosts reports named costs to every middleware of ctx that takes reports.
func ReportCosts(ctx context.Context, costs policy.Costs) error {
	return report(ctx, &actualCosts{costs: costs})
}

// ReportCost is [ReportCosts] with one cost for all limits.
func ReportCost(ctx context.Context, cost int64) error {
	return report(ctx, &actualCosts{cost: cost, plain: true})
}

// actualCosts is one report of a handler, or all its reports together.
type actualCosts struct {
	plain bool // cost applies to all limits, and costs and usage are empty
	cost  int64
	costs policy.Costs
	usage map[string]json.RawMessage // the fields of a provider's object
	model string
}

// named reports whether a has named costs, or a usage object that stands for them.
func (a *actualCosts) named() bool { return len(a.costs) > 0 || len(a.usage) > 0 }

// merge adds a later report to a. It does not retain that report's maps.
func (a *actualCosts) merge(later *actualCosts) {
	a.model = cmp.Or(later.model, a.model)
	switch {
	case later.plain:
		*a = actualCosts{plain: true, cost: later.cost, model: a.model}
	case later.named():
		a.plain = false
		a.costs = withEntries(a.costs, later.costs)
		a.usage = withEntries(a.usage, later.usage)
	}
}

// withEntries copies the entries of from into to, which may be nil.
func withEntries[M ~map[string]V, V any](to, from M) M {
	if to == nil {
		return maps.Clone(from)
	}
	maps.Copy(to, from)
	return to
}

// report passes actual to the middlewares of ctx.
func report(ctx context.Context, actual *actualCosts) error {
	numbers := policy.Request{Cost: actual.cost}
	if !actual.plain {
		numbers.Costs = &actual.costs
	}
	if err := numbers.Validate(); err != nil {
		return err
	}
	c := costReportFrom(ctx)
	if c == nil && ctx.Value(decisionKey{}) != nil {
		return errNoReports
	}
	var err error
	for ; c != nil; c = c.outer {
		err = cmp.Or(err, c.add(actual))
	}
	return err
}

// costReport collects what the handler of one request reports to one middleware.
type costReport struct {
	outer      *costReport // that of the enclosing middleware, or nil
	takesUsage bool        // the node is a backgroundUsageSettler

	mu     sync.Mutex
	actual actualCosts
	closed bool
}

type costReportKey struct{}

// costReportFrom returns the report of the innermost middleware of ctx, or nil.
func costReportFrom(ctx context.Context) *costReport {
	c, _ := ctx.Value(costReportKey{}).(*costReport)
	return c
}

// withReport adds an empty report to ctx if the middleware takes reports.
func (m *Limiter) withReport(ctx context.Context) context.Context {
	if !m.ReportedCosts {
		return ctx
	}
	_, takesUsage := m.Node.(backgroundUsageSettler)
	return context.WithValue(ctx, costReportKey{}, &costReport{outer: costReportFrom(ctx), takesUsage: takesUsage})
}

// add records one report, or says why it cannot be charged.
func (c *costReport) add(actual *actualCosts) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return errLateReport
	case actual.fromProvider() && !c.takesUsage:
		return errNoUsageReports
	}
	c.actual.merge(actual)
	return nil
}

// settleReported closes the report in ctx and settles receipt with it. It returns false if
// nothing was reported.
func (m *Limiter) settleReported(ctx context.Context, receipt string) bool {
	if !m.ReportedCosts {
		return false
	}
	c := costReportFrom(ctx)
	c.mu.Lock()
	c.closed = true // the other fields no longer change
	c.mu.Unlock()
	switch actual := &c.actual; {
	case actual.plain:
		m.Node.(CostsSettler).SettleSoon(receipt, actual.cost)
	case !actual.named():
		return false
	case actual.fromProvider():
		m.Node.(backgroundUsageSettler).SettleUsageSoon(receipt, actual.settlement())
	default:
		m.Node.(CostsSettler).SettleCostsSoon(receipt, actual.costs)
	}
	return true
}
