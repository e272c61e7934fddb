package policy

import (
	"encoding/json"
	"maps"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/quantity"
)

// Amount is an amount of money in millionths of its currency: 250_000 is 0.25. In JSON and YAML
// it is a decimal string.
type Amount int64

const maxAmount = Amount(quantity.MaxAmount)

// ParseAmount parses a decimal from 0 to one billion that is exact to a millionth, such as
// "249.50", "0.000105" or "1.5k". It never rounds. The error does not name a field.
func ParseAmount(s string) (Amount, error) {
	millionths, err := quantity.ParseAmount(s)
	return Amount(millionths), err
}

// ParseCharge parses what a call costs in a currency such as "usd". Unlike [ParseAmount], it
// rounds up to a millionth, and accepts a symbol of that currency: "$1.5e-07" is 0.000001.
func ParseCharge(currency, s string) (Amount, error) {
	millionths, err := quantity.ParseCharge(s, keyword(currency))
	return Amount(millionths), err
}

// String returns a with two to six decimal places, such as "249.50" or "0.000105".
func (a Amount) String() string {
	return quantity.FormatAmount(int64(a))
}

// MarshalText returns the result of String.
func (a Amount) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText calls [ParseAmount].
func (a *Amount) UnmarshalText(text []byte) (err error) {
	*a, err = ParseAmount(string(text))
	return err
}

// UnmarshalJSON reads a string, or the digits of a number.
func (a *Amount) UnmarshalJSON(data []byte) (err error) {
	if text, given := jsonText(data); given {
		*a, err = ParseAmount(text)
	}
	return err
}

// jsonText returns the content of a JSON string, or any other value as it is written. given is
// false if the value is missing or null.
func jsonText(data []byte) (text string, given bool) {
	if json.Unmarshal(data, &text) != nil {
		text = string(data)
	}
	return text, len(data) > 0 && string(data) != "null"
}

// amountPrefix begins the [limiter.Limit.UnitLabel] of a money limit, which is also the name of
// the cost that it takes.
const amountPrefix = "micro-"

// WithAmount returns a copy of c, which may be nil, that charges a to the money limits of a
// currency, such as "usd". The policy's prices are then not used.
func (c Costs) WithAmount(currency string, a Amount) Costs {
	with := make(Costs, len(c)+1)
	maps.Copy(with, c)
	with[amountPrefix+keyword(currency)] = int64(a)
	return with
}

// AmountCurrency returns the currency of a cost that [Costs.WithAmount] has added. ok is false
// for the name of any other cost.
func AmountCurrency(costName string) (currency string, ok bool) {
	currency, ok = strings.CutPrefix(costName, amountPrefix)
	if ok && quantity.IsCurrency(currency) {
		return currency, true
	}
	return "", false
}

// formatCount returns n units of l as a user writes them.
func formatCount(l *limiter.Limit, n int64) string {
	if l.Unit == limiter.Money {
		return Amount(n).String()
	}
	return strconv.FormatInt(n, 10)
}
