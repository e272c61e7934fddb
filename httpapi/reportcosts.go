package httpapi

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

// WithReportedCosts lets handlers report what a request really cost, with [ReportUsage],
// [ReportCosts] or [ReportCost]. The cost charged before the handler, from the policy, [WithCost] or
// [WithCosts], is then an estimate. It stays charged if the handler reports nothing, and is
// refunded if the client leaves before the handler starts. The node must be a [CostsSettler].
//
// With [WithCostAfter] or [WithCostsAfter], their function is called only if the handler has
// reported nothing.
func WithReportedCosts() Option {
	return func(s *settings) { s.costs.reported = true }
}

// ReportCosts reports the real costs of the request that ctx belongs to. Every enclosing
// [Middleware] with [WithReportedCosts] settles them once, when its handler returns or panics,
// even if the client has gone. A cost that is never reported keeps its estimate.
//
// A later report replaces an earlier one name by name, so a streaming handler reports its
// totals so far. ReportCosts does not block or retain costs, and is safe for concurrent use.
//
// It returns an error if a cost is out of range, the handler has returned, or no middleware has
// the option. For a request that no middleware has checked, it does nothing.
func ReportCosts(ctx context.Context, costs policy.Costs) error {
	return report(ctx, &actualCosts{costs: costs})
}

// ReportCost is [ReportCosts] with one cost for all limits. It replaces all earlier reports.
// A money limit needs ReportCosts, unless the cost is 0.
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
func (m *middleware) withReport(ctx context.Context) context.Context {
	if !m.costs.reported {
		return ctx
	}
	_, takesUsage := m.node.(backgroundUsageSettler)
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
func (m *middleware) settleReported(ctx context.Context, receipt string) bool {
	if !m.costs.reported {
		return false
	}
	c := costReportFrom(ctx)
	c.mu.Lock()
	c.closed = true // the other fields no longer change
	c.mu.Unlock()
	switch actual := &c.actual; {
	case actual.plain:
		m.node.(CostsSettler).SettleSoon(receipt, actual.cost)
	case !actual.named():
		return false
	case actual.fromProvider():
		m.node.(backgroundUsageSettler).SettleUsageSoon(receipt, actual.settlement())
	default:
		m.node.(CostsSettler).SettleCostsSoon(receipt, actual.costs)
	}
	return true
}
