package policy

import (
	"errors"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/policy/internal/quantity"
)

func TestParseCharge(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]string{
		"1.5e-07": "0.000001", "0.30000000000000004": "0.300001", "0e-9": "0.00", "1.500": "1.50",
		"$20": "20.00", "US$ 1.5k": "1500.00", "20 USD": "20.00", "$1,000": "1000.00",
		"1,000.50": "1000.50", "1.000,50": "1000.50", "1 000,5": "1000.50", "1'000": "1000.00", "1,00,000": "100000.00",
	} {
		got, err := ParseCharge("usd", written)
		if err != nil || got.String() != want {
			t.Errorf("%s: got %v, %v; want %s", written, got, err, want)
		}
	}
	for written, want := range map[string]string{
		"€20": "not in usd", "CA$20": "not in usd", "1,500": "write 1.50 or 1500", "1,50": "with a point",
		"$-1": "negative", "$1€": "must be an amount", "1e999": "at most",
	} {
		_, err := ParseCharge("usd", written)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", written, err, want)
		}
	}
}

func TestMoneyLimitsAsPeopleWriteThem(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ count, unit, want string }{
		{"$20", "usd", "20.00"},
		{"$20", "CAD", "20.00"},
		{"$1,000", "usd", "1000.00"},
		{"1,000.50", "usd", "1000.50"},
		{"1.000,50 €", "eur", "1000.50"},
		{"20 EUR", "eur", "20.00"},
		{"99,50 €", "eur", "99.50"},
		{"€1234,5", "eur", "1234.50"},
		{"0,125 EUR", "eur", "0.125"},
		{"0.125 €", "eur", "0.125"},
		{"2.4990 €", "eur", "2.499"},
		{"2.499", "eur", "2.499"},
		{"$2.499", "usd", "2.499"},
		{"$99,50", "ars", "99.50"},
		{"$99,50", "usd", "with a point"},
		{"2.499 €", "eur", "write 2.4990 or 2499"},
		{"2,499 €", "eur", "write 2.4990 or 2499"},
		{"$2.499", "ars", "ambiguous separator"},
		{"£0.50", "gbp", "0.50"},
		{"$20", "eur", "is not in eur"},
		{"$20", "", "the unit is not a currency"},
		{"20 EUR", "tokens", "the unit is not a currency"},
		{"1,000", "usd", "ambiguous separator"},
	} {
		for _, settings := range []map[string]string{
			{"rate": test.count + "/day"},
			{"count": test.count, "period": "day"},
		} {
			spec := LimitSpec{Algorithm: "quota", Unit: test.unit}
			var errs []error
			for name, value := range settings {
				errs = append(errs, spec.Set(name, value))
			}
			limit, err := spec.Limit()
			err = errors.Join(append(errs, err)...)
			switch {
			case err != nil && (quantity.IsDecimal(test.want) || !strings.Contains(err.Error(), test.want)):
				t.Errorf("%v in %q: got %v, want %s", settings, test.unit, err, test.want)
			case err == nil && Amount(limit.Count).String() != test.want:
				t.Errorf("%v in %q: got %v, want %s", settings, test.unit, Amount(limit.Count), test.want)
			}
		}
	}
}

func TestChargeInEuros(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]Amount{"1.000": quantity.Million, "1,5 €": 1_500_000, "0,0000001 €": 1} {
		got, err := ParseCharge("eur", written)
		if err != nil || got != want {
			t.Errorf("%s: got %v, %v; want %v", written, got, err, want)
		}
	}
	_, err := ParseCharge("eur", "1.000 €")
	if err == nil || !strings.Contains(err.Error(), "write 1.00 or 1000") {
		t.Errorf("1.000 €: got %v, want both readings", err)
	}
}

func TestRateWithFractionMayBeMoney(t *testing.T) {
	t.Parallel()
	for rate, want := range map[string]string{
		"0.30000000000000004/month": "at most 6 decimal places", "1.50/mnth": "the period",
	} {
		err := new(LimitSpec).Set("rate", rate)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", rate, err, want)
		}
	}
}
