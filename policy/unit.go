package policy

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/quantity"
)

// ParseUnit returns the Unit and UnitName of a limit for a unit as it is written, in any letter
// case. An ISO 4217 code is [limiter.Money]. Any other name that is not built in is
// [limiter.Custom]. A policy accepts only those that pass [ValidName].
func ParseUnit(written string) (unit limiter.Unit, name string) {
	name = keyword(written)
	if unit, ok := limiter.ParseUnit(name); ok || written == "" {
		return unit, ""
	}
	if quantity.IsCurrency(name) {
		return limiter.Money, name
	}
	return limiter.Custom, name
}

// limitErrors returns the errors of l.Validate. A unit must also be valid in headers and as the name
// of a cost, and must mean the same when it is written and parsed again.
func limitErrors(l *limiter.Limit) []error {
	if l.UnitName == "" && l.Unit != limiter.Custom {
		return splitErrors(l.Validate())
	}
	unit, name := ParseUnit(l.UnitName)
	_, isAmount := AmountCurrency(name)
	if unit == l.Unit && name == l.UnitName && ValidName(name) && !isAmount && name != limiter.ConcurrentRequests.String() {
		return splitErrors(l.Validate())
	}
	rest := *l
	rest.Unit = limiter.Requests
	rest.UnitName = ""
	return append(splitErrors(rest.Validate()), fmt.Errorf(
		"unit: must be a currency code such as usd for money, or else a word such as tokens or gpu_seconds, got %q", clip(l.UnitName)))
}

func isMoney(l limiter.Limit) bool { return l.Unit == limiter.Money }

// currencyOf returns the currency of l, or "" if it does not count money.
func currencyOf(l *limiter.Limit) string {
	if l.Unit == limiter.Money {
		return l.UnitName
	}
	return ""
}

// currencyWords maps what people call money, in the singular, to the code that they probably mean.
var currencyWords = map[string]string{
	"dollar": "usd", "us_dollar": "usd", "money": "usd", "currency": "usd", "uds": "usd", "usd": "usd",
	"euro": "eur", "pound": "gbp", "yen": "jpy", "yuan": "cny", "rmb": "cny", "rupee": "inr", "franc": "chf",
}

// meantCurrency returns the currency that the label of l probably stands for, or "".
func meantCurrency(l *limiter.Limit) string {
	if l.Unit != limiter.Custom {
		return ""
	}
	return currencyWords[strings.TrimSuffix(l.UnitName, "s")]
}

// unitWarnings warns of labels that were probably meant as a currency or a built-in unit.
func (p *Policy) unitWarnings() (warnings []Warning) {
	for i := range p.Limits {
		l := &p.Limits[i]
		if l.Unit != limiter.Custom {
			continue
		}
		if meant := cmp.Or(meantCurrency(l), Nearest(l.UnitName, limiter.UnitNames())); meant != "" {
			warnings = append(warnings, Warning{indexed("limits", i) + ".unit", fmt.Sprintf(
				"%q is not a currency code or a built-in unit, so it is only a label (did you mean %q?)", l.UnitName, meant)})
		}
	}
	return warnings
}
