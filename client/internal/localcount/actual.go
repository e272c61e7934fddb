package localcount

import (
	"fmt"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/tokenusage"
)

// actual is what a settlement says that a request has cost.
type actual struct {
	named   bool
	cost    int64 // of every limit, unless named
	costs   policy.Costs
	usages  []tokenusage.Usage // of each call to a model
	partial bool               // the costs are lower bounds
}

// readActual reads a settlement. The error is a policy.ErrInput.
func readActual(call *wire.Call) (*actual, error) {
	r := &call.Request
	if r.Cost < 0 || r.Cost > limiter.MaxCount {
		return nil, &policy.InputError{Field: "cost", Detail: fmt.Sprintf("must be 0 to %d, got %d", int64(limiter.MaxCount), r.Cost)}
	}
	if err := r.Validate(); err != nil {
		return nil, err
	}
	a := &actual{named: call.Op == wire.SettleUsage || r.Costs != nil, cost: r.Cost, partial: call.Partial}
	if r.Costs != nil {
		a.costs = *r.Costs
	}
	for _, given := range append([]wire.ModelCall{{Usage: call.Usage}}, call.Calls...) {
		report, invalid := tokenusage.Parse("usage", []byte(given.Usage))
		if invalid != nil {
			return nil, &policy.InputError{Field: invalid.Field, Detail: invalid.Detail}
		}
		if report.Usage != nil {
			a.usages = append(a.usages, report.Usage)
		}
		for _, other := range report.Others {
			a.usages = append(a.usages, other.Usage)
		}
	}
	return a, nil
}

// of returns the cost that replaces an estimate.
func (a *actual) of(estimated policy.LimitCost) int64 {
	if !a.named {
		return a.cost
	}
	units := a.namedCost(estimated)
	if a.partial {
		return max(units, estimated.Units)
	}
	return units
}

// namedCost prefers a limit's name to its unit, and the caller's number to the provider's.
func (a *actual) namedCost(estimated policy.LimitCost) int64 {
	for _, name := range [...]string{estimated.Name, estimated.Unit} {
		units, given := a.costs[name]
		if given {
			return units
		}
		if len(a.usages) == 0 || !tokenusage.IsKind(name) {
			continue
		}
		units = min(a.usages[0].Count(name, estimated.Units), limiter.MaxCount)
		for _, added := range a.usages[1:] {
			units = min(units+added.Count(name, 0), limiter.MaxCount)
		}
		return units
	}
	return estimated.Units
}
