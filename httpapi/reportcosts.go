package httpapi

import (
	"context"
	"errors"
	"maps"
	"sync"

	"github.com/murmurate/murmurate/policy"
)

var (
	errNoReports  = errors.New("httpapi: the cost is not charged, because the middleware has no WithReportedCosts")
	errLateReport = errors.New("httpapi: the cost is not charged, because the handler has already returned")
)

// WithReportedCosts lets handlers report what a request really cost, with [ReportCosts] or
// [ReportCost]. The cost charged before the handler, from the policy, [WithCost] or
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
	return report(ctx, &policy.Request{Costs: &costs})
}

// ReportCost is [ReportCosts] with one cost for all limits. It replaces all earlier reports.
// A money limit needs ReportCosts, unless the cost is 0.
func ReportCost(ctx context.Context, cost int64) error {
	return report(ctx, &policy.Request{Cost: cost})
}

// report passes the Cost or Costs of actual to the middlewares of ctx.
func report(ctx context.Context, actual *policy.Request) error {
	if err := actual.Validate(); err != nil {
		return err
	}
	c := costReportFrom(ctx)
	if c == nil && ctx.Value(decisionKey{}) != nil {
		return errNoReports
	}
	var err error
	for ; c != nil; c = c.outer {
		if !c.set(actual) {
			err = errLateReport
		}
	}
	return err
}

// costReport collects what the handler of one request reports to one middleware.
type costReport struct {
	outer *costReport // that of the enclosing middleware, or nil

	mu            sync.Mutex
	cost          int64
	costs         policy.Costs // if not nil, it takes the place of cost
	given, closed bool
}

type costReportKey struct{}

// costReportFrom returns the report of the innermost middleware of ctx, or nil.
func costReportFrom(ctx context.Context) *costReport {
	c, _ := ctx.Value(costReportKey{}).(*costReport)
	return c
}

// withReport adds an empty report to ctx if the middleware takes reports.
func (c *namedCosts) withReport(ctx context.Context) context.Context {
	if !c.reported {
		return ctx
	}
	return context.WithValue(ctx, costReportKey{}, &costReport{outer: costReportFrom(ctx)})
}

// set records the Cost or Costs of actual. It returns false if the report is closed.
func (c *costReport) set(actual *policy.Request) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return false
	case actual.Costs == nil:
		c.cost, c.costs = actual.Cost, nil
	case len(*actual.Costs) == 0:
		return true
	case c.costs == nil:
		c.costs = maps.Clone(*actual.Costs)
	default:
		maps.Copy(c.costs, *actual.Costs)
	}
	c.given = true
	return true
}

// settleReported closes the report in ctx and settles receipt with it. It returns false if
// nothing was reported.
func (m *middleware) settleReported(ctx context.Context, receipt string) bool {
	if !m.costs.reported {
		return false
	}
	c, node := costReportFrom(ctx), m.node.(CostsSettler)
	c.mu.Lock()
	c.closed = true // the other fields no longer change
	c.mu.Unlock()
	switch {
	case c.costs != nil:
		node.SettleCostsSoon(receipt, c.costs)
	case c.given:
		node.SettleSoon(receipt, c.cost)
	}
	return c.given
}
