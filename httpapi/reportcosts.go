package httpapi

import (
	"context"

	"github.com/murmurate/murmurate/httpapi/internal/middleware"
	"github.com/murmurate/murmurate/policy"
)

// WithReportedCosts lets handlers report what a request really cost, with [ReportUsage],
// [ReportCosts] or [ReportCost]. The cost charged before the handler, from the policy, [WithCost] or
// [WithCosts], is then an estimate. It stays charged if the handler reports nothing, and is
// refunded if the client leaves before the handler starts. The node must have SettleSoon and SettleCostsSoon.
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
	return middleware.ReportCosts(ctx, costs)
}

// ReportCost is [ReportCosts] with one cost for all limits. It replaces all earlier reports.
// A money limit needs ReportCosts, unless the cost is 0.
func ReportCost(ctx context.Context, cost int64) error {
	return middleware.ReportCost(ctx, cost)
}

// ReportUsage is [ReportCosts] for the usage object and the model in a provider's response.
//
// A streaming handler can report every event. A later object replaces the fields of an earlier one,
// except with null or 0, so Anthropic's message_start and message_delta give the whole usage together.
// An empty or null Usage and an empty Model are ignored. A Model alone settles nothing.
// Calls are added as by [AddUsage].
//
// Set Partial for the events before the final counts. If those never come, each limit is charged the
// higher of its estimate and the report. The same applies if a handler that never sets Partial panics.
//
// It also returns an error if Usage is not a JSON object. The node reads the fields after the handler
// has returned. If they are invalid, that is logged and the estimate stays charged.
func ReportUsage(ctx context.Context, s policy.Settlement) error {
	return middleware.ReportUsage(ctx, s)
}

// AddUsage adds one finished model call to the costs of a request that makes several. Each call has the
// prices of its own model, and is charged on top of what [ReportUsage] reports.
//
// It returns the errors of ReportUsage, and also fails if Usage is empty or the request has 1,000 calls.
func AddUsage(ctx context.Context, call policy.ModelCall) error {
	return middleware.ReportUsage(ctx, policy.Settlement{Calls: []policy.ModelCall{call}})
}
