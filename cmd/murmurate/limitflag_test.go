package main

import (
	"slices"
	"testing"
)

func TestAnInlinePolicyTakesSeveralRatesInOneFlag(t *testing.T) {
	t.Parallel()
	got := splitRateLists([]string{"200 per day,5/m", "1,000,000/week;2/s", "5/h,burst=9"}, "inline:login")
	want := []string{"200 per day", "5/m", "1,000,000/week", "2/s", "5/h,burst=9"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
