package policy

import (
	"maps"
	"slices"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/tokenusage"
)

// maxPriceSteps bounds the steps of a set, which receipts carry.
const maxPriceSteps = 8

// PriceStep holds the prices of a [PriceSet] for calls with a long input.
type PriceStep struct {
	// InputTokens is the size above which the whole call has these prices. Cached tokens count too.
	InputTokens int64 `json:"input_tokens" yaml:"input_tokens"`
	// Costs and Exact are as in [PriceSet]. Costs must have the same names as the set's.
	Costs map[string]Amount `json:"costs" yaml:"costs"`
	Exact map[string]string `json:"exact,omitempty" yaml:"-"`
}

// SetPrice is like [PriceSet.SetPrice].
func (s *PriceStep) SetPrice(cost, written string) error {
	set := s.asSet()
	err := set.SetPrice(cost, written)
	s.Costs = set.Costs
	s.Exact = set.Exact
	return err
}

func (s *PriceStep) asSet() *PriceSet { return &PriceSet{Costs: s.Costs, Exact: s.Exact} }

// validateSteps reports the errors in s.Above.
func (s *PriceSet) validateSteps(p *Policy, report reportFunc) {
	if len(s.Above) == 0 {
		return
	}
	if len(s.Above) > maxPriceSteps {
		report("above", "can have at most %d entries, got %d", maxPriceSteps, len(s.Above))
	}
	if _, priced := s.Costs[tokenusage.Input]; !priced {
		report("above", "needs a price for input_tokens in the set's costs, because that cost selects the prices")
	}
	names := slices.Sorted(maps.Keys(s.Costs))
	var previous int64
	for i := range s.Above {
		step := &s.Above[i]
		report := report.under(indexed("above", i))
		switch {
		case step.InputTokens < 1 || step.InputTokens > limiter.MaxCount:
			report("input_tokens", "must be 1 to %d: the size above which these prices apply, such as 200k", int64(limiter.MaxCount))
		case step.InputTokens <= previous:
			report("input_tokens", "must be more than the %d of the entry before it, got %d", previous, step.InputTokens)
		}
		previous = step.InputTokens

		// An omitted price is an error, because either guess, the set's price or the parent's, can be far off.
		if slices.Equal(slices.Sorted(maps.Keys(step.Costs)), names) {
			step.asSet().validateCosts(p, report)
		} else {
			report("costs", "must price the same costs as its set: %s", listNames(names))
		}
	}
}

// QuoteStep holds the prices of a [PriceStep] in a [Quote].
type QuoteStep struct {
	InputTokens int64
	// Per and Items are as in the Quote, and in the same order. Only the Quote's items have Units.
	Per   int64
	Items []QuoteItem
}

// atSize returns a quote without steps, which has q's prices for the size of the input in actual.
func (q *Quote) atSize(actual Costs) *Quote {
	var input int64
	for i := range q.Items {
		if item := &q.Items[i]; tokenusage.IsWithin(item.Name, tokenusage.Input) {
			units, _ := item.unitsIn(actual) // total reports the error
			input += units
		}
	}
	for _, step := range slices.Backward(q.Above) {
		if input <= step.InputTokens {
			continue
		}
		items := slices.Clone(step.Items)
		for i := range items {
			items[i].Units = q.Items[i].Units
		}
		return &Quote{Set: q.Set, Per: step.Per, Items: items}
	}
	return &Quote{Set: q.Set, Per: q.Per, Items: q.Items}
}
