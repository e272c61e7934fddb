package middleware

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/tokenusage"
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
	case len(c.actual.calls)+len(actual.calls) > tokenusage.MaxCalls:
		return errTooManyCalls
	}
	c.actual.merge(actual)
	return nil
}

// settleReported closes the report in ctx and settles receipt with it. It returns false if
// nothing was reported. aborted says that the handler did not return.
func (m *Limiter) settleReported(ctx context.Context, receipt string, aborted bool) bool {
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
		m.Node.(backgroundUsageSettler).SettleUsageSoon(receipt, actual.settlement(aborted))
	default:
		m.Node.(CostsSettler).SettleCostsSoon(receipt, actual.costs)
	}
	return true
}
