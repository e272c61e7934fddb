package charged_test

import (
	"testing"

	"github.com/murmurate/murmurate/internal/web/charged"
)

func TestAllPaid(t *testing.T) {
	const paid = charged.PaidInFull
	for _, tt := range []struct {
		due  []int64
		want bool
	}{
		{[]int64{paid}, true},
		{[]int64{paid, paid}, true},
		{[]int64{paid, 0}, false},
		{[]int64{3, paid}, false},
	} {
		if got := charged.AllPaid(tt.due); got != tt.want {
			t.Errorf("AllPaid(%v) = %v", tt.due, got)
		}
	}
}
