package policy

import (
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/policy/internal/quantity"
	"github.com/murmurate/murmurate/policy/tokenusage"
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
	// Above holds the prices for calls with a long input, in ascending order of its size.
	Above []QuoteStep
}

// QuoteItem is one named cost in a [Quote].
type QuoteItem struct {
	Name string
	// Price is for [Quote.Per] units, or is NoPrice.
	Price Amount
	// Units is the check's estimate.
	Units int64
	// Exact is the price as a decimal, if it is finer than a millionth. Price is then rounded up.
	Exact string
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
	isReported := func(item QuoteItem) bool {
		units, given := actual[item.Name]
		ignored := item.Price == NoPrice && units == 0 && item.Units == 0
		return given && !ignored
	}
	if q == nil || !slices.ContainsFunc(q.Items, isReported) {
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
// It rounds up once.
func (q *Quote) total(actual Costs) (int64, error) {
	if len(q.Above) > 0 {
		q = q.atSize(actual)
	}
	var sum quantity.Sum
	for _, item := range q.Items {
		if item.Exact != "" {
			return q.exactTotal(actual)
		}
		units, err := item.unitsIn(actual)
		if err != nil {
			return 0, err
		}
		sum = sum.Plus(units, int64(max(item.Price, 0)))
	}
	total, ok := sum.Amount(max(q.Per, 1))
	if !ok {
		return 0, errTotalTooLarge()
	}
	return total, nil
}

func errTotalTooLarge() error {
	return &InputError{Field: "costs", Detail: fmt.Sprintf("have a price of more than %v, the largest amount: check them and prices.per", maxAmount)}
}

// unitsIn returns the item's units in actual, or else its estimate. It fails if they lack a price.
func (item *QuoteItem) unitsIn(actual Costs) (int64, error) {
	units, given := actual[item.Name]
	if !given {
		units = item.Units
	}
	if item.Price == NoPrice && units > 0 && item.Name != requestsUnit {
		return 0, &InputError{Field: costField(item.Name), Detail: "has no price for this request: add it to the request's price set, or give the amount in amounts"}
	}
	return units, nil
}

// isFree reports whether q is that of a set whose prices are all 0 for the estimated input.
func (q *Quote) isFree() bool {
	if len(q.Above) > 0 {
		q = q.atSize(nil)
	}
	return q.Set != "" && !slices.ContainsFunc(q.Items, func(item QuoteItem) bool { return item.Price > 0 })
}

// fillPrices gives each item without a price that of the kind of token that includes it, or else 0.
func fillPrices(items []QuoteItem) {
	indexOf := func(name string) int {
		return slices.IndexFunc(items, func(item QuoteItem) bool { return item.Name == name && item.Price != NoPrice })
	}
	for i := range items {
		item := &items[i]
		if item.Name == requestsUnit {
			continue // needs no price, and a settlement at another model must see that it had none
		}
		priced := tokenusage.Nearest(item.Name, func(kind string) bool { return indexOf(kind) >= 0 })
		if priced == "" {
			item.Price = 0
			continue
		}
		source := items[indexOf(priced)]
		item.Price = source.Price
		item.Exact = source.Exact
	}
}
