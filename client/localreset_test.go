package client_test

import (
	"testing"

	"github.com/murmurate/murmurate/httpapi"
)

func TestResetLocalCountsGivesEveryKeyItsLimitAgain(t *testing.T) {
	t.Parallel()
	s := newSidecar(t)
	sms := httpapi.NewLimiter(s.Client, "sms", "1/h")
	for round := range 2 {
		first, _ := sms.Allow(t.Context(), "ana")
		second, _ := sms.Allow(t.Context(), "ana")
		if !first.Allowed || second.Allowed {
			t.Errorf("round %d: admitted %v and %v, want only the first", round, first.Allowed, second.Allowed)
		}
		s.ResetLocalCounts()
	}
}
