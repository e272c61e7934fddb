package policy

import (
	"fmt"
	"math/bits"
	"slices"
)

// Quote holds the prices that applied to one check, and the costs that it gave. A receipt carries
// it, so that the settlement uses the same prices.
type Quote struct {
	// Set is the name of the [PriceSet], or empty if none applied. Settle does not use it.
	Set string
	// Per is the number of units that each price is for, at least 1.
	Per int64
	// Items has an element for each cost that any set of the policy prices.
	Items []QuoteItem
}

// QuoteItem is one named cost in a [Quote].
type QuoteItem struct {
	Name string
	// Price is for [Quote.Per] units, or is NoPrice.
	Price Amount
	// Units is the check's estimate.
	Units int64
}

// NoPrice is the price of a cost that only other sets have. Such a cost must be 0.
const NoPrice Amount = -1

// Settle returns the actual cost of a money limit whose estimate is in l. That is the amount in
// actual, or else the price of actual, in which an omitted cost keeps its estimate. q may be nil,
// for a policy without prices. The error is an [InputError].
func (q *Quote) Settle(l LimitCost, actual Costs) (int64, error) {
	if err := actual.validate(); err != nil {
		return 0, err
	}
	if amount, given := actual.Of(l); given {
		return amount, nil
	}
	if q == nil || !slices.ContainsFunc(q.Items, func(item QuoteItem) bool { _, given := actual[item.Name]; return given }) {
		return l.Units, nil
	}
	return q.total(actual)
}

// LimitCosts returns the names of the costs that q takes, for [Set.CheckCosts]. q may be nil.
func (q *Quote) LimitCosts() []LimitCost {
	if q == nil {
		return nil
	}
	costs := make([]LimitCost, len(q.Items))
	for i := range costs {
		costs[i].Name = q.Items[i].Name
	}
	return costs
}

// total returns the price of q's items in millionths, with the units in actual where it has them.
// It adds exact 128-bit products and rounds up once. Each factor is below 2^50.
func (q *Quote) total(actual Costs) (int64, error) {
	per := uint64(max(q.Per, 1))
	hi, lo := uint64(0), per-1
	for _, item := range q.Items {
		if units, given := actual[item.Name]; given {
			item.Units = units
		}
		if item.Price == NoPrice && item.Units > 0 && item.Name != requestsUnit {
			return 0, &InputError{Field: costField(item.Name), Detail: "has no price for this request: add it to the request's price set, or give the amount in amounts"}
		}
		productHi, productLo := bits.Mul64(uint64(item.Units), uint64(max(item.Price, 0)))
		var carry uint64
		lo, carry = bits.Add64(lo, productLo, 0)
		hi += productHi + carry
	}
	if hi < per {
		if total, _ := bits.Div64(hi, lo, per); total <= uint64(maxAmount) {
			return int64(total), nil
		}
	}
	return 0, &InputError{Field: "costs", Detail: fmt.Sprintf("have a price of more than %v, the largest amount: check them and prices.per", maxAmount)}
}
