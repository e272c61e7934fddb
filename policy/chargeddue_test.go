package policy_test

import (
	"testing"

	"github.com/murmurate/murmurate/policy"
)

func TestAllPaid(t *testing.T) {
	const paid = policy.PaidInFull
	for _, tt := range []struct {
		due  []int64
		want bool
	}{
		{[]int64{paid}, true},
		{[]int64{paid, paid}, true},
		{[]int64{paid, 0}, false},
		{[]int64{3, paid}, false},
	} {
		if got := policy.AllPaid(tt.due); got != tt.want {
			t.Errorf("AllPaid(%v) = %v", tt.due, got)
		}
	}
}
