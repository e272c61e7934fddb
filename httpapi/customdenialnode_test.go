package httpapi_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/policy"
)

// The denial is that of the enforced policy with the longest wait, wherever it is listed.
func TestCustomDenialOfSeveralPolicies(t *testing.T) {
	t.Parallel()
	with := func(name string, count int64, period time.Duration) policy.Policy {
		p := bucket(name, count)
		p.Limits[0].Period = period
		p.Deny.Body = name + " allows {{limit}}"
		return p
	}
	roomy := with("roomy", 9, time.Hour)
	hourly := with("hourly", 1, time.Hour)
	daily := with("daily", 1, 24*time.Hour)
	shadow := with("shadow", 1, 48*time.Hour)
	shadow.Shadow = true
	for _, c := range []struct {
		policies []policy.Policy
		want     string
	}{
		{[]policy.Policy{roomy, hourly}, "hourly allows 1"},
		{[]policy.Policy{hourly, daily, roomy}, "daily allows 1"},
		{[]policy.Policy{daily, hourly}, "daily allows 1"},
		{[]policy.Policy{shadow, hourly}, "hourly allows 1"},
		{[]policy.Policy{roomy, bucket("plain", 1)}, ""},
	} {
		h := httpapi.Middleware(alone(t, c.policies...), byKey)(ok)
		send(h, "X-Api-Key", "a")
		w := send(h, "X-Api-Key", "a")
		if c.want == "" {
			wantFields(t, w, map[string]string{"Content-Type": "application/problem+json"})
		} else if w.Body.String() != c.want {
			t.Errorf("got %q, want %q", w.Body, c.want)
		}
	}
}
