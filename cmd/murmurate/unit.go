package main

import (
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// unit is what the integers of a limit count, as a node names it: "tokens" or "micro-usd".
type unit string

// name returns the unit of what number prints, such as "tokens" or "USD".
func (u unit) name() string {
	if currency, ok := policy.AmountCurrency(string(u)); ok {
		return strings.ToUpper(currency)
	}
	return string(u)
}

func (u unit) isMoney() bool { return u.name() != string(u) }

// number formats n, as a decimal if it is money.
func (u unit) number(n int64) string {
	if u.isMoney() {
		return policy.Amount(n).String()
	}
	return strconv.FormatInt(n, 10)
}

// format is like number, and adds the currency of money.
func (u unit) format(n int64) string {
	if u.isMoney() {
		return u.number(n) + " " + u.name()
	}
	return u.number(n)
}
