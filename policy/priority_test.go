package policy

import (
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

func TestOnlyATierWithASmallerBurstHasLowPriority(t *testing.T) {
	t.Parallel()
	bucket := func(rest string) []limiter.Limit {
		return limitsFromJSON(t, `{"name":"pace","algorithm":"token_bucket",`+rest+`}`)
	}
	daily := limitsFromJSON(t, `{"name":"daily","algorithm":"quota","rate":"9/day"}`)
	s := validSet(t, Policy{
		Name: "p", Limits: append(bucket(`"rate":"100/s","burst":80`), daily...),
		Tiers:     Tiers{By: "attr:tier", Sets: []TierSet{{Name: "high", Limits: bucket(`"rate":"100/s"`)}, {Name: "slow", Limits: bucket(`"rate":"10/s"`)}}},
		Overrides: []Override{{Key: "other", Limits: daily}, {Key: "lowered", Limits: bucket(`"rate":"100/s","burst":5`)}},
	})
	for r, want := range map[[2]string]bool{{"k", ""}: true, {"k", "high"}: false, {"k", "slow"}: false, {"other", ""}: true, {"lowered", ""}: false} {
		if c := applyOnly(t, s, Request{Policy: "p", Key: r[0], Tier: r[1]}, MatchOptions{}).Charges(nil); c[0].LowPriority != want || c[1].LowPriority {
			t.Errorf("%q: %+v", r, c)
		}
	}
}
