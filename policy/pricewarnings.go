package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/quantity"
	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// priceWarnings warns of a forgotten Per, and of misspelled costs.
func (r *rules) priceWarnings() []Warning {
	if r.prices == nil {
		return nil
	}
	p := r.policy()
	return append(p.missingPerWarnings(), p.Prices.spellingWarnings()...)
}

// refuseUnreachedPrices reports the sets of prices that no request can select.
func (r *rules) refuseUnreachedPrices(report reportFunc) {
	keepsCase := func(s source) bool { return !s.lower }
	if r.prices == nil || len(r.prices.by) == 0 || slices.ContainsFunc(r.prices.by, keepsCase) {
		return
	}
	prices := &r.policy().Prices
	for i, name := range prices.setNames() {
		if name != usertext.Lower(name) && name != prices.Default {
			report(indexed("prices.sets", i)+".name", "never matches, because prices.by uses lower(): write it in lower case")
		}
	}
}

// missingPerWarnings warns of the first price that is probably meant for many units.
func (p *Policy) missingPerWarnings() []Warning {
	if p.Prices.Per != 0 {
		return nil
	}
	const (
		advice   = "add per: 1M, or per: 1 if that is meant"
		fewUnits = 1000
	)
	for _, set := range p.Prices.Sets {
		for _, name := range slices.Sorted(maps.Keys(set.Costs)) {
			price := set.Costs[name]
			usedUp := func(l limiter.Limit) bool { return isMoney(l) && l.Count > 0 && Amount(l.Count/fewUnits) < price }
			switch {
			case strings.Contains(name, "token") && price >= quantity.Million/100:
				return []Warning{{"prices", "have no per, so each price is for a single token: " + advice}}
			case name != requestsUnit && slices.ContainsFunc(p.Limits, usedUp):
				return []Warning{{"prices", fmt.Sprintf("have no per, so a single unit of %s costs %v, and fewer than %d use up a limit: %s", name, price, fewUnits, advice)}}
			}
		}
	}
	return nil
}

// spellingWarnings warns of a cost whose name is one edit from a name in an earlier set. Names that
// one set has together, or that differ only in their digits, are taken to be different costs.
func (p *Prices) spellingWarnings() (warnings []Warning) {
	firstWith := func(a, b string) int {
		return slices.IndexFunc(p.Sets, func(s PriceSet) bool {
			_, hasA := s.Costs[a]
			_, hasB := s.Costs[b]
			return hasA && hasB
		})
	}
	names := p.costNames()
	for _, name := range names {
		for _, other := range names {
			if editDistance(usertext.Lower(name), usertext.Lower(other)) > 1 || withoutDigits(name) == withoutDigits(other) || firstWith(name, other) >= 0 {
				continue
			}
			at := firstWith(name, name)
			earlier := firstWith(other, other)
			if earlier < at {
				warnings = append(warnings, Warning{indexed("prices.sets", at) + ".costs." + name, fmt.Sprintf(
					"looks like %q of set %q: spell them alike, or price both in one set if they are different costs", other, clip(p.Sets[earlier].Name))})
			}
		}
	}
	return warnings
}

func withoutDigits(s string) string { return strings.Join(strings.FieldsFunc(s, unicode.IsDigit), "") }
