package overrideindex

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestOlderNodesReadAllLimitsOfAnOverrideOrNone(t *testing.T) {
	t.Parallel()
	for _, setting := range [][2]string{
		{"unit", "tokens"}, {"unit", "usd"}, {"unit", "images"}, {"soft", "true"}, {"notify_at", "80%"},
		{"anchor", "sunday"}, {"starts_at", "09:00"}, {"rate", "5/lifetime"},
	} {
		spec := policy.LimitSpec{Name: "b", Algorithm: "quota", Rate: "5/week"}
		testkit.Must(t, spec.Set(setting[0], setting[1]))
		o := policy.Override{Limits: []limiter.Limit{limiter.PerSecond(1).WithName("a"), testkit.Value(spec.Limit())}}
		place := Placement{policy: &policy.Policy{Name: "p"}}
		value := testkit.Value(place.Encode(&o, nil, time.Now()))
		if _, got, err := decodeOverride(value); err != nil || !slices.Equal(got.Limits, o.Limits) {
			t.Errorf("%v: decoded %+v, %v", setting, got, err)
		}

		var old struct{ Limits []limiter.Limit } // release 0.2 stops at the first invalid one
		testkit.Must(t, json.Unmarshal(value, &old))
		if err := old.Limits[0].Validate(); (err == nil) != (setting[1] == "tokens") {
			t.Errorf("%v: an older node reads %+v, %v", setting, old, err)
		}
	}
}
