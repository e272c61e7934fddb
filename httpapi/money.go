package httpapi

import (
	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// readAmount reads an amount of money from a string, or from the digits of a number.
func readAmount(r *jsonreader.Reader) (policy.Amount, error) {
	text, err := r.Scalar()
	if err != nil {
		return 0, err
	}
	amount, err := policy.ParseAmount(text)
	if err != nil {
		return 0, response.Invalid("", err.Error())
	}
	return amount, nil
}

// readCharge is like readAmount for what a call costs in a currency, and rounds up.
func readCharge(r *jsonreader.Reader, currency string) (policy.Amount, error) {
	text, err := r.Scalar()
	if err != nil {
		return 0, err
	}
	parse := policy.ParseCharge
	if r.Signed {
		parse = policy.ParseSignedCharge
	}
	amount, err := parse(currency, text)
	if err != nil {
		return 0, response.Invalid("", err.Error())
	}
	return amount, nil
}

// costNameOf returns the name under which policy.Costs holds an amount of the currency.
func costNameOf(currency string) string {
	// Package policy exports that name only as the key of an entry.
	for name := range policy.Costs(nil).WithAmount(currency, 0) {
		return name
	}
	return ""
}

// onlyAmounts reports whether costs has entries, and all are amounts of money.
func onlyAmounts(costs policy.Costs) bool {
	for name := range costs {
		if _, ok := policy.AmountCurrency(name); !ok {
			return false
		}
	}
	return len(costs) > 0
}

// appendMoney appends the "money" field, which repeats the numbers of a money limit as decimals.
func appendMoney(b []byte, l *policy.LimitResult) []byte {
	b = httpsyntax.AppendString(b, `,"money":{"currency":`, l.Currency())
	b = appendAmount(b, `,"limit":`, l.Limit)
	b = appendAmount(b, `,"remaining":`, l.Remaining)
	if used, ok := l.Used(); ok {
		b = appendAmount(b, `,"used":`, used)
	}
	b = appendAmount(b, `,"excess":`, l.Excess)
	b = appendAmount(b, `,"charged":`, int64(l.Charged()))
	return append(b, '}')
}

func appendAmount(b []byte, label string, millionths int64) []byte {
	return httpsyntax.AppendPlain(b, label, policy.Amount(millionths).String())
}
