package policy

import (
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/quantity"
)

// Prices turns the named [Costs] of a request into the amount that a policy's money limits are
// charged. The zero value has no prices, so callers must give amounts; see [Costs.WithAmount].
type Prices struct {
	// By is the source of the name of a request's set, such as attr:model or body:model. It has the
	// form of an entry of [Policy.Key]. It may be empty if there is only one set.
	By string `json:"by,omitempty"`
	// Per is the number of units that each price is for. 0 means 1.
	Per int64 `json:"per,omitempty"`
	// Default names the set for requests that name none or an unknown one. If it is empty, such a
	// request is an [InputError] unless it gives an amount.
	Default string `json:"default,omitempty"`
	// Sets are the price lists.
	Sets []PriceSet `json:"sets,omitempty"`
}

// PriceSet holds the prices of one model or product.
type PriceSet struct {
	// Name is the request's value, such as "openai/gpt-4.1:mini", or a pattern in which * matches any
	// text. An exact name wins, then the pattern with the most other characters, then the first.
	Name string `json:"name" yaml:"name"`
	// Costs holds the price of [Prices.Per] units of each named cost. The cost "requests" is 1
	// unless a check gives it, so its price is a fee for each call.
	Costs map[string]Amount `json:"costs" yaml:"costs"`
	// Exact holds, as written, the prices that have a currency symbol or are finer than a millionth.
	// Costs has them rounded up, but calls are charged by Exact. [PriceSet.SetPrice] fills both.
	Exact map[string]string `json:"exact,omitempty" yaml:"-"`
	// Above holds other prices for calls with a long input, in ascending order of its size.
	Above []PriceStep `json:"above,omitempty" yaml:"above,omitempty"`
}

const (
	// maxPricedCosts bounds the different cost names in a policy's prices, which receipts carry.
	maxPricedCosts = 16
	// maxSetName is the longest PriceSet.Name, in bytes.
	maxSetName = 256
)

// priceList is a compiled Prices.
type priceList struct {
	by    keyEntry
	costs []string          // the names that any set prices, sorted
	sets  map[string]*Quote // each has an item for every one of costs
	// patterns holds those of sets whose names have a *, in order of precedence.
	patterns []pricePattern
	// fallback is the quote for other names. Without a default its Set is empty, and it has no prices.
	fallback *Quote
}

// costNames returns the names of the costs that any set prices, sorted.
func (p *Prices) costNames() []string {
	all := make(map[string]Amount)
	for _, set := range p.Sets {
		maps.Copy(all, set.Costs)
	}
	return slices.Sorted(maps.Keys(all))
}

func (p *Prices) setNames() []string {
	names := make([]string, len(p.Sets))
	for i := range names {
		names[i] = p.Sets[i].Name
	}
	return names
}

// compilePrices validates and compiles p.Prices, and returns nil if there are none. captured holds
// the names that the policy's path patterns capture.
func (p *Policy) compilePrices(captured []string, report reportFunc) *priceList {
	prices := &p.Prices
	if prices.By == "" && prices.Per == 0 && prices.Default == "" && len(prices.Sets) == 0 {
		return nil
	}
	p.validatePrices(report)
	list := &priceList{costs: prices.costNames(), sets: make(map[string]*Quote, len(prices.Sets))}
	if len(list.costs) > maxPricedCosts {
		report("sets", "can price at most %d different costs, got %d", maxPricedCosts, len(list.costs))
		return nil
	}
	if prices.By != "" {
		list.by = parseKey([]string{prices.By}, captured, func(_, format string, args ...any) { report("by", format, args...) })[0]
	}
	list.fallback = list.newQuote(&PriceSet{}, prices.Per)
	for i := range prices.Sets {
		set := &prices.Sets[i]
		report := report.under(indexed("sets", i))
		set.validate(p, report)
		if list.sets[set.Name] != nil {
			report("name", "%q is already the name of another price set of this policy", clip(set.Name))
		}
		list.sets[set.Name] = list.newQuote(set, prices.Per)
		list.addPattern(list.sets[set.Name])
		if set.Name == prices.Default || prices.By == "" {
			list.fallback = list.sets[set.Name]
		}
	}
	return list
}

// newQuote returns the quote of set for a request without costs.
func (l *priceList) newQuote(set *PriceSet, per int64) *Quote {
	per = max(per, 1)
	factor := set.wholeScale(per)
	q := &Quote{Set: set.Name, Per: per * factor}
	for _, name := range l.costs {
		q.Items = append(q.Items, set.newQuoteItem(name, factor))
	}
	for i := range set.Above {
		step := &set.Above[i]
		prices := l.newQuote(step.asSet(), per)
		q.Above = append(q.Above, QuoteStep{InputTokens: step.InputTokens, Per: prices.Per, Items: prices.Items})
	}
	return q
}

// validatePrices validates the settings of p.Prices that all sets share.
func (p *Policy) validatePrices(report reportFunc) {
	prices := &p.Prices
	switch first := slices.IndexFunc(p.Limits, isMoney); {
	case first < 0:
		report("", "need a limit that counts money: give one a currency as its unit, such as unit: usd")
	case slices.ContainsFunc(p.Limits, func(l limiter.Limit) bool { return isMoney(l) && l.UnitName != p.Limits[first].UnitName }):
		report("", "are in one currency, but the policy's limits have several: make a policy for each")
	}
	if prices.Per < 0 || prices.Per > limiter.MaxCount {
		report("per", "must be 1 to %d, got %d", int64(limiter.MaxCount), prices.Per)
	}
	switch names := prices.setNames(); {
	case len(names) == 0:
		report("sets", "is required: at least one set with a name and costs")
	case prices.By == "" && len(names) > 1:
		report("by", "is required with several sets: the source of the set's name, such as attr:model")
	case prices.Default != "" && !slices.Contains(names, prices.Default):
		report("default", "must name one of the sets (%s), got %q%s", listNames(names), clip(prices.Default), didYouMean(prices.Default, names))
	}
}

// validate reports the errors in s as a price set of p.
func (s *PriceSet) validate(p *Policy, report reportFunc) {
	printable := utf8.ValidString(s.Name) && !strings.ContainsFunc(s.Name, func(r rune) bool { return !unicode.IsPrint(r) })
	if s.Name == "" || len(s.Name) > maxSetName || !printable || s.Name != strings.TrimSpace(s.Name) {
		report("name", "must be 1 to %d bytes of printable text without space around it, got %q", maxSetName, clip(s.Name))
	}
	s.validateCosts(p, report)
	s.validateSteps(p, report)
}

// validateCosts reports the errors in s.Costs and s.Exact.
func (s *PriceSet) validateCosts(p *Policy, report reportFunc) {
	if len(s.Costs) == 0 {
		report("costs", "is required: the price of each cost, such as {input_tokens: 0.15}")
	}
	for _, name := range slices.Sorted(maps.Keys(s.Costs)) {
		switch price := s.Costs[name]; {
		case !ValidName(name):
			report("costs", "the name of a cost %s, got %q", NameRule, clip(name))
		case p.namesMoney(name):
			report("costs."+name, "names a money limit or its currency: name what is priced, such as input_tokens")
		case price < 0 || price > maxAmount:
			report("costs."+name, "must be 0 to %v, got %v", maxAmount, price)
		}
	}
	currency := p.priceCurrency()
	for _, name := range slices.Sorted(maps.Keys(s.Exact)) {
		exact, err := quantity.ParsePrice(s.Exact[name], currency)
		switch {
		case err != nil:
			report("costs."+name, "%v", err)
		case Amount(quantity.RoundUp(exact)) != s.Costs[name]:
			report("costs."+name, "differs from its exact price %q: set both with SetPrice", clip(s.Exact[name]))
		}
	}
}

// priceCurrency returns the currency of p's prices, or quantity.AnyCurrency if no limit counts money.
func (p *Policy) priceCurrency() string {
	if i := slices.IndexFunc(p.Limits, isMoney); i >= 0 {
		return p.Limits[i].UnitName
	}
	return quantity.AnyCurrency
}

// namesMoney reports whether name is that of a money limit of p, its currency or its amount.
func (p *Policy) namesMoney(name string) bool {
	return slices.ContainsFunc(p.Limits, func(l limiter.Limit) bool {
		return isMoney(l) && ((name == l.Name && name != p.Name) || name == l.UnitName || name == l.UnitLabel())
	})
}
