package decide

import (
	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Actual is what a request has really cost.
type Actual struct {
	named bool
	cost  int64        // of every limit, unless named
	costs policy.Costs // if named
}

// OneCost settles every limit at the same cost.
func OneCost(cost int64) Actual { return Actual{cost: cost} }

// NamedCosts settles the limits that take one of costs. The others keep their estimates.
func NamedCosts(costs policy.Costs) Actual { return Actual{named: true, costs: costs} }

// bill is an opened receipt with the actual cost of each of its limits.
type bill struct {
	receipt *receipt.Receipt
	actual  [][]int64 // by part and limit
	cost    int64     // Actual.cost, for a receipt without parts
}

// newBill assigns the actual costs to the limits of r. The error is a policy.ErrInput.
func newBill(r *receipt.Receipt, actual Actual, policies *policy.Set) (*bill, error) {
	b := &bill{receipt: r, actual: make([][]int64, len(r.Parts)), cost: actual.cost}
	var named []policy.LimitCost
	for i := range r.Parts {
		p := &r.Parts[i]
		b.actual[i] = make([]int64, len(p.Limits))
		for j := range p.Limits {
			b.actual[i][j] = actual.cost
			if actual.named {
				c := settledCost(p, j, actual.costs, policies)
				b.actual[i][j], named = c.Units, append(named, c)
			}
		}
	}
	return b, policies.CheckCosts(actual.costs, named)
}

// settledCost returns the actual cost of limit i of p: its entry in costs or, without one, its
// estimate. If the check had no named costs, the receipt has no names, and the policies in force
// supply them.
func settledCost(p *receipt.Part, i int, costs policy.Costs, policies *policy.Set) (c policy.LimitCost) {
	if p.Costs == nil {
		c = policies.LimitCost(p.Policy, &p.Limits[i])
	} else {
		c.Name, c.Unit = p.Costs[i].Name, p.Costs[i].Unit
	}
	var given bool
	if c.Units, given = costs.Of(c); !given {
		c.Units = p.Estimate(i)
	}
	return c
}

// estimates returns the named cost of each limit of a, to record in a receipt. It skips
// concurrency limits, and returns nil if a has no named costs.
func estimates(a *policy.Applied) (costs []receipt.Cost) {
	for i, c := range a.LimitCosts() {
		if a.Plan.Policy().Limits[i].Algorithm != limiter.Concurrency {
			costs = append(costs, receipt.Cost{Name: c.Name, Unit: c.Unit, Charged: c.Units})
		}
	}
	return costs
}

// closestLimit returns the index of the limit of d that is closest to denying.
func closestLimit(d *policy.Decision) (closest int) {
	for i := range d.Limits {
		if policy.Closer(&d.Limits[i].Result, &d.Limits[closest].Result) {
			closest = i
		}
	}
	return closest
}
