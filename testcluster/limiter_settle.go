package testcluster

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/policy"
)

// Settlement is a request that a [Limiter] allowed with a receipt, and the actual cost with
// which it was settled.
type Settlement struct {
	Request policy.Request
	Cost    int64
	// Costs is not nil if the request was settled with named costs. Cost is 0 then.
	Costs *policy.Costs
}

// admission is a request that was given a receipt.
type admission struct {
	request  policy.Request
	decision policy.Decision
	settled  bool
}

// newReceipt issues a receipt for an allowed request. The caller holds l.mu.
func (l *Limiter) newReceipt(r policy.Request, d policy.Decision) string {
	if l.admissions == nil {
		l.admissions = make(map[string]*admission)
	}
	text := fmt.Sprintf("receipt-%d", len(l.calls))
	l.admissions[text] = &admission{request: r, decision: d}
	return text
}

// Settle records the actual cost for a receipt that l issued, and returns the original decision
// with that cost. Only the first settlement of a receipt is recorded. Receipts do not expire.
func (l *Limiter) Settle(_ context.Context, receipt string, actual int64) (policy.Decision, error) {
	return l.settle(receipt, actual, nil)
}

// SettleCosts is like [Limiter.Settle] with named costs. It validates their values, but not
// their names.
func (l *Limiter) SettleCosts(_ context.Context, receipt string, actual policy.Costs) (policy.Decision, error) {
	costs := new(maps.Clone(actual))
	if err := (&policy.Request{Costs: costs}).Validate(); err != nil {
		return policy.Decision{}, err
	}
	return l.settle(receipt, 0, costs)
}

// SettleCostsSoon calls [Limiter.SettleCosts] at once and discards the result.
func (l *Limiter) SettleCostsSoon(receipt string, actual policy.Costs) {
	_, _ = l.SettleCosts(context.Background(), receipt, actual) // a node logs the error
}

func (l *Limiter) settle(receipt string, actual int64, costs *policy.Costs) (policy.Decision, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.admissions[receipt]
	switch {
	case a == nil:
		return policy.Decision{}, &policy.InputError{Field: "receipt", Detail: "was not given by this double"}
	case actual < 0:
		return policy.Decision{}, &policy.InputError{Field: "cost", Detail: fmt.Sprintf("must not be negative, got %d", actual)}
	}
	if !a.settled {
		a.settled = true
		l.settlements = append(l.settlements, Settlement{a.request, actual, costs})
	}
	d := a.decision
	d.Cost = actual
	return d, nil
}

// SettleSoon calls [Limiter.Settle] at once and discards the result.
func (l *Limiter) SettleSoon(receipt string, actual int64) {
	_, _ = l.Settle(context.Background(), receipt, actual) // a node logs the error
}

// Settled returns the settlements so far, in order.
func (l *Limiter) Settled() []Settlement {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.settlements)
}
