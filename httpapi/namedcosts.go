package httpapi

import (
	"net/http"
	"time"

	"github.com/murmurate/murmurate/httpapi/internal/middleware"
	"github.com/murmurate/murmurate/policy"
)

// CostsAfter returns the named costs of a request that has been served. The arguments after r
// are those of [CostAfter]. header includes headers that the handler set after it began the
// response, which are not sent. A handler that knows its costs can call [ReportCosts] instead.
type CostsAfter func(r *http.Request, status int, header http.Header, bytes int64, elapsed time.Duration) policy.Costs

// WithCosts charges each request the named costs that costs returns, such as
// policy.Costs{"input_tokens": 700}. A limit whose cost is not given is charged
// what its policy says. A negative cost or an unknown name is answered with 500.
// costs must be safe for concurrent use. It cannot be combined with [WithCost].
// Nil: requests have no named costs.
func WithCosts(costs func(*http.Request) policy.Costs) Option {
	return func(s *settings) { s.costs.before = costs }
}

// WithCostsAfter is [WithCostAfter] with named costs, and cannot be combined with
// it. A limit whose cost is not returned keeps what it was charged before the
// handler. To charge a limit nothing before, give it a cost of 0 in [WithCosts] or
// in the policy; [WithoutEstimate] does not apply.
//
// If a cost is negative, the node logs that and keeps all estimates. A cost that is
// unknown or has no price is logged, and the others are settled.
// The node must have SettleSoon and SettleCostsSoon. costs must be safe for concurrent
// use. Nil: costs are known before.
func WithCostsAfter(costs CostsAfter) Option {
	return func(s *settings) { s.costs.after = costs }
}

// namedCosts are the settings of a middleware that give requests named costs.
type namedCosts struct {
	before   func(*http.Request) policy.Costs
	after    CostsAfter
	reported bool // WithReportedCosts was given
}

// misuse describes a conflict with the other settings or the node, or returns "".
func (c *namedCosts) misuse(s *settings, node Checker) string {
	_, settles := node.(middleware.CostsSettler)
	switch {
	case c.before != nil && s.cost != nil:
		return "use either WithCost or WithCosts, not both"
	case c.after != nil && s.after != nil:
		return "use either WithCostAfter or WithCostsAfter, not both"
	case c.reported && !settles:
		return "WithReportedCosts needs a node with SettleSoon and SettleCostsSoon, such as a *murmurate.Node"
	case c.after != nil && !settles:
		return "WithCostsAfter needs a node with SettleSoon and SettleCostsSoon, such as a *murmurate.Node"
	}
	return ""
}
