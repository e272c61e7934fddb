package policy

import (
	"math/big"
	"strings"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/quantity"
)

// SetPrice sets the price of a cost from a decimal such as "0.04", "1.5e-07" or "$3", without
// rounding it. A currency symbol must agree with the policy's currency. The error does not name
// a field.
func (s *PriceSet) SetPrice(cost, written string) error {
	millionths, err := quantity.ParsePrice(written, quantity.AnyCurrency)
	if err != nil {
		return err
	}
	if s.Costs == nil {
		s.Costs = make(map[string]Amount)
	}
	s.Costs[cost] = Amount(quantity.RoundUp(millionths))
	_, sign := quantity.CutSign(written)
	if sign == "" && millionths.IsInt() {
		delete(s.Exact, cost)
		return nil
	}
	if s.Exact == nil {
		s.Exact = make(map[string]string)
	}
	s.Exact[cost] = strings.TrimSpace(written)
	return nil
}

// price returns the price of a cost in millionths, or nil if it has none.
func (s *PriceSet) price(cost string) *big.Rat {
	rounded, priced := s.Costs[cost]
	if !priced {
		return nil
	}
	exact, err := quantity.ParsePrice(s.Exact[cost], quantity.AnyCurrency)
	if err != nil { // there is none, or validation reports it
		return big.NewRat(int64(rounded), 1)
	}
	return exact
}

// wholeScale returns the power of ten that makes every price of s a whole number of millionths, or
// 1 if that would take a price or per out of range. A quote with whole prices is faster to total.
func (s *PriceSet) wholeScale(per int64) int64 {
	decimals := 0
	largest := per
	for cost, rounded := range s.Costs {
		needed, _ := s.price(cost).FloatPrec()
		decimals = max(decimals, needed)
		largest = max(largest, int64(rounded))
	}
	factor := int64(1)
	for range decimals {
		factor *= 10
		if largest > limiter.MaxCount/factor {
			return 1
		}
	}
	return factor
}

// newQuoteItem returns the item for a cost of s, with its price multiplied by factor.
func (s *PriceSet) newQuoteItem(cost string, factor int64) QuoteItem {
	price := s.price(cost)
	if price == nil {
		return QuoteItem{Name: cost, Price: NoPrice}
	}
	price.Mul(price, big.NewRat(factor, 1))
	item := QuoteItem{Name: cost, Price: Amount(quantity.RoundUp(price))}
	if !price.IsInt() {
		item.Exact = quantity.FormatPrice(price)
	}
	return item
}

// exactTotal is Quote.total for a quote with prices that are finer than a millionth.
func (q *Quote) exactTotal(actual Costs) (int64, error) {
	var sum quantity.FineSum
	for _, item := range q.Items {
		units, err := item.unitsIn(actual)
		if err != nil {
			return 0, err
		}
		price := big.NewRat(int64(max(item.Price, 0)), 1)
		if item.Exact != "" && units > 0 {
			price, err = quantity.ParseMillionths(item.Exact)
			if err != nil {
				return 0, &InputError{Field: "receipt", Detail: "has a price that " + err.Error()}
			}
		}
		sum.Add(units, price)
	}
	total, ok := sum.Amount(max(q.Per, 1))
	if !ok {
		return 0, errTotalTooLarge()
	}
	return total, nil
}
