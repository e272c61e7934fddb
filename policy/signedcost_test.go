package policy

import (
	"testing"
)

func TestParseSignedCharge(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]Amount{
		"2.5": 2_500_000, "+2.5": 2_500_000, "-2.50": -2_500_000, "\u22122.5": -2_500_000, "-$2.5": -2_500_000, "$-2.5": -2_500_000,
		"-1k": -1_000_000_000, "1.5e-07": 1, "-1.5e-07": -1, "-0": 0,
	} {
		if got, err := ParseSignedCharge("usd", text); got != want || err != nil {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestUnclearNumbersAreRefused(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "-", "--5", "+-5", "-+5", "5-", "5-1", "(5)", "-five", "-€5"} {
		if got, err := ParseSignedCharge("usd", text); err == nil {
			t.Errorf("%q is the amount %v", text, got)
		}
		if got, err := ParseSignedSize(text); err == nil {
			t.Errorf("%q is the cost %d", text, got)
		}
	}
}
