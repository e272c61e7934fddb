package overrideindex

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/overrides"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Release 0.7 stores a layer together with a copy of the override beneath it, and flags a soft limit.
func TestLayerOfRelease07EqualsANewOne(t *testing.T) {
	t.Parallel()
	const (
		own     = `{"name":"a","algorithm":135,"count":9,"period":3600000000000,"soft":true}`
		beneath = `{"name":"b","algorithm":7,"count":2,"period":3600000000000}`
		stored  = `{"policy":"api","limits":[` + own + `,` + beneath + `],"layer":{"limits":[` + own + `]},"settings":{}}`
	)
	want := limiter.Limit{Name: "a", Algorithm: limiter.Quota, Count: 9, Period: time.Hour, Soft: true}
	old := testkit.Value(Decode(&overrides.Override{Value: []byte(stored)}))
	if o := old.Override; !o.Layer || len(o.Limits) != 1 || o.Limits[0] != want {
		t.Errorf("got %+v, want a layer with %+v", o, want)
	}

	place := Placement{policyName: "api"}
	value := testkit.Value(place.Encode(&policy.Override{Layer: true, Limits: []limiter.Limit{want}}, "", time.Now()))
	if !old.Equals(value) {
		t.Errorf("a restore would report that %s differs from %s", value, stored)
	}
}

func TestCreationTimeMayBeUnknown(t *testing.T) {
	t.Parallel()
	for _, value := range []string{`{"policy":"api","blocked":true}`, `{"policy":"api","blocked":true,"created":9000000000000000}`} {
		if r, err := Decode(&overrides.Override{Value: []byte(value)}); err != nil || !r.Override.Blocked || !r.Created().IsZero() {
			t.Errorf("%s: %+v, %v", value, r, err)
		}
	}
}
