package response

import (
	"maps"
	"math"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func TestDialectsTogether(t *testing.T) {
	t.Parallel()
	limits := []Limit{
		{name: "burst", algorithm: limiter.FixedWindow, quota: 20, window: time.Minute, remaining: 7, nextUnit: 1500 * time.Millisecond, allowed: true},
		{name: "inflight", quota: 5, remaining: 3, nextUnit: limiter.Never, allowed: true},
	}
	const (
		quotas = `"burst";q=20;w=60, "inflight";q=5`
		once   = `"burst";r=7;t=2, "inflight";r=3`
		twice  = `"burst";r=7;t=2;a=7;w=2, "inflight";r=3;a=3`
	)
	ietf := map[string]string{"RateLimit-Policy": quotas, "RateLimit": once}
	ietf12 := map[string]string{"RateLimit-Policy": quotas, "RateLimit": twice}
	legacy := map[string]string{"RateLimit-Limit": "5", "RateLimit-Remaining": "3"} // the closest has no reset
	x := map[string]string{"X-RateLimit-Limit": "5", "X-RateLimit-Remaining": "3"}
	for _, tt := range []struct {
		why      string
		dialects []Dialect
		want     []map[string]string
	}{
		{"nothing", nil, nil},
		{"none", []Dialect{None}, nil},
		{"ietf", []Dialect{IETF}, []map[string]string{ietf}},
		{"ietf12", []Dialect{IETF12}, []map[string]string{ietf12}},
		{"both share one field", []Dialect{IETF, IETF12}, []map[string]string{ietf12}},
		{"in any order", []Dialect{IETF12, IETF}, []map[string]string{ietf12}},
		{"legacy and x", []Dialect{Legacy, X}, []map[string]string{legacy, x}},
		{"all", []Dialect{X, IETF, Legacy, IETF12}, []map[string]string{ietf12, legacy, x}},
	} {
		t.Run(tt.why, func(t *testing.T) {
			t.Parallel()
			want := make(http.Header)
			for _, fields := range tt.want {
				for name, value := range fields {
					want.Add(name, value)
				}
			}
			f := NewHeaderWriter(Fields{Dialects: tt.dialects})
			got := make(http.Header)
			limits := slices.Clone(limits) // WriteLimits sets their paces
			for range 2 {                  // with parameters that are new, and used again
				f.WriteLimits(got, limits)
				if !maps.EqualFunc(got, want, slices.Equal) {
					t.Errorf("\n got %q\nwant %q", got, want)
				}
			}
		})
	}
}

func TestXResetsAtAWholeSecond(t *testing.T) {
	t.Parallel()
	f := NewHeaderWriter(Fields{Dialects: []Dialect{X}})
	for _, tt := range []struct {
		now  time.Time
		wait time.Duration
		want string
	}{
		{time.Unix(1000, 0), 0, "1000"},
		{time.Unix(1000, 1), 0, "1001"},
		{time.Unix(1000, 250_000_000), 700 * time.Millisecond, "1001"},
		{time.Unix(1000, 0), time.Nanosecond, "1001"},
		{time.Unix(1000, 999_999_999), time.Second, "1002"},
		{time.Unix(1000, 0), math.MaxInt64, "9223373037"},
	} {
		f.now = func() time.Time { return tt.now }
		h := make(http.Header)
		f.WriteLimits(h, []Limit{{name: "a", nextUnit: tt.wait, allowed: true}})
		if got := h.Get("X-RateLimit-Reset"); got != tt.want {
			t.Errorf("%v and %v: reset %s, want %s", tt.now.UTC(), tt.wait, got, tt.want)
		}
	}
}
