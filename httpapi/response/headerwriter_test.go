package response

import (
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dunglas/httpsfv"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// fieldCase is one row of testdata/headers.json.
type fieldCase struct {
	Why      string
	Dialects []Dialect
	NowMS    int64 `json:"now_unix_ms"`
	Limits   []struct {
		Name         string
		Algorithm    string
		Limit        int64
		Burst        int64
		WindowMS     int64 `json:"window_ms"`
		Remaining    int64
		NextUnitMS   int64 `json:"next_unit_ms"`
		Allowed      bool
		RetryAfterMS int64 `json:"retry_after_ms"`
		Unit         string
	}
	Headers map[string]string
	Absent  []string
}

// millis is the inverse of appendMillis.
func millis(n int64) time.Duration {
	if n < 0 {
		return limiter.Never
	}
	return time.Duration(n) * time.Millisecond
}

func (c *fieldCase) limits() (limits []Limit, denied bool) {
	for _, l := range c.Limits {
		algorithm, _ := limiter.ParseAlgorithm(l.Algorithm)
		capacity := (&limiter.Limit{Algorithm: algorithm, Count: l.Limit, Burst: l.Burst}).Capacity()
		limits = append(limits, Limit{
			name: l.Name, unit: strings.TrimPrefix(l.Unit, "requests"), quota: l.Limit, window: millis(l.WindowMS), remaining: l.Remaining,
			nextUnit: millis(l.NextUnitMS), retryAfter: millis(l.RetryAfterMS), allowed: l.Allowed,
			algorithm: algorithm, capacity: capacity, burst: burstOf(algorithm, l.Limit, capacity),
		})
		denied = denied || !l.Allowed
	}
	return limits, denied
}

func TestHeadersTestdata(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/headers.json")
	testkit.Must(t, err)
	var file struct{ Cases []fieldCase }
	testkit.Must(t, json.Unmarshal(text, &file))
	if len(file.Cases) == 0 {
		t.Fatal("no cases")
	}
	for _, c := range file.Cases {
		t.Run(c.Why, func(t *testing.T) {
			t.Parallel()
			limits, denied := c.limits()
			h := make(http.Header)
			f := NewHeaderWriter(Fields{Dialects: c.Dialects})
			f.now = func() time.Time { return time.UnixMilli(c.NowMS) }
			f.WriteLimits(h, limits)
			if denied {
				f.WriteRetryAfter(h, limits)
			}
			for name, want := range c.Headers {
				if got := h.Values(name); len(got) != 1 || got[0] != want {
					t.Errorf("%s is %q, want %q once", name, got, want)
				}
			}
			for _, name := range c.Absent {
				if got := h.Values(name); len(got) != 0 {
					t.Errorf("%s is %q, want it absent", name, got)
				}
			}
		})
	}
}

func TestHeadersOfDecisions(t *testing.T) {
	t.Parallel()
	counted := limiter.Result{Allowed: true, Limit: 20, Remaining: 7, NextUnit: 1500 * time.Millisecond}
	result := func(change func(*limiter.Result)) limiter.Result {
		r := counted
		change(&r)
		return r
	}
	named := func(name string, r limiter.Result) policy.LimitResult {
		return policy.LimitResult{Name: name, Algorithm: limiter.FixedWindow, Window: time.Minute, Result: r}
	}
	open := result(func(r *limiter.Result) { *r = limiter.Result{Allowed: true, Limit: 20, Source: limiter.SourceFailOpen} })
	closed := result(func(r *limiter.Result) {
		*r = limiter.Result{Limit: 20, Source: limiter.SourceFailClosed, RetryAfter: time.Second, NextUnit: time.Second}
	})
	tests := []struct {
		why    string
		limits []policy.LimitResult
		policy string
		state  string
		reset  string
		retry  string
	}{
		{"a limit is called by its own name", []policy.LimitResult{named("api/burst", counted)},
			`"burst";q=20;w=60`, `"burst";r=7;t=2`, "2", ""},
		{"a lone unnamed limit by its policy's", []policy.LimitResult{named("api", counted)},
			`"api";q=20;w=60`, `"api";r=7;t=2`, "2", ""},
		{"names that meet are told apart", []policy.LimitResult{named("api/burst", counted), named("site/burst", counted), named("site/minute", counted)},
			`"api.burst";q=20;w=60, "site.burst";q=20;w=60, "minute";q=20;w=60`, `"api.burst";r=7;t=2, "site.burst";r=7;t=2, "minute";r=7;t=2`, "2", ""},
		{"a name that is another's policy", []policy.LimitResult{named("burst", counted), named("api/burst", counted)},
			`"burst";q=20;w=60, "api.burst";q=20;w=60`, `"burst";r=7;t=2, "api.burst";r=7;t=2`, "2", ""},
		{"nothing remains: a header with 0", []policy.LimitResult{named("api", result(func(r *limiter.Result) {
			r.Remaining = 0
			r.NextUnit = 0
		}))},
			`"api";q=20;w=60`, `"api";r=0;t=0`, "0", ""},
		{"a share says what the share has", []policy.LimitResult{named("api", result(func(r *limiter.Result) {
			r.Limit = 6
			r.Remaining = 2
			r.Source = limiter.SourceShare
		}))},
			`"api";q=6;w=60`, `"api";r=2;t=2`, "2", ""},
		{"failed open: nobody knows what remains", []policy.LimitResult{named("api", open)},
			`"api";q=20;w=60`, "", "", ""},
		{"failed closed: nor here", []policy.LimitResult{named("api", closed)},
			`"api";q=20;w=60`, "", "", "1"},
		{"what was counted is shown beside what was not", []policy.LimitResult{named("api/burst", open), named("api/minute", counted)},
			`"burst";q=20;w=60, "minute";q=20;w=60`, `"minute";r=7;t=2`, "2", ""},
		{"a violated limit's t is not later than Retry-After", []policy.LimitResult{named("api", result(func(r *limiter.Result) {
			r.Allowed = false
			r.Remaining = 0
			r.RetryAfter = 2 * time.Second
			r.NextUnit = time.Minute
		}))}, `"api";q=20;w=60`, `"api";r=0;t=2`, "2", "2"},
		{"one limit that never passes: no Retry-After", []policy.LimitResult{
			named("api/burst", result(func(r *limiter.Result) {
				r.Allowed = false
				r.RetryAfter = limiter.Never
			})),
			named("api/minute", result(func(r *limiter.Result) {
				r.Allowed = false
				r.RetryAfter = time.Hour
			}))},
			`"burst";q=20;w=60, "minute";q=20;w=60`, `"burst";r=7;t=2, "minute";r=7;t=3600`, "2", ""},
		{"a denial at once passable still says 1", []policy.LimitResult{named("api", result(func(r *limiter.Result) {
			r.Allowed = false
			r.NextUnit = 0
		}))},
			`"api";q=20;w=60`, `"api";r=7;t=1`, "1", "1"},
		{"the longest times saturate", []policy.LimitResult{named("api", result(func(r *limiter.Result) {
			r.Allowed = false
			r.NextUnit = 1<<63 - 1
			r.RetryAfter = 1<<63 - 1
		}))},
			`"api";q=20;w=60`, `"api";r=7;t=9223372037`, "9223372037", "9223372037"},
		{"limits in shadow are told to nobody, and take no name", []policy.LimitResult{
			{Name: "tried/burst", Shadow: true, Window: time.Minute, Result: result(func(r *limiter.Result) {
				r.Allowed = false
				r.RetryAfter = time.Hour
			})},
			named("api/burst", counted)},
			`"burst";q=20;w=60`, `"burst";r=7;t=2`, "2", ""},
		{"nothing but shadow", []policy.LimitResult{{Name: "api", Shadow: true, Window: time.Minute, Result: counted}}, "", "", "", ""},
		{"no limits", nil, "", "", "", ""},
	}
	for _, tt := range tests {
		t.Run(tt.why, func(t *testing.T) {
			t.Parallel()
			d := policy.Decision{Policy: "api", Limits: tt.limits}
			h := make(http.Header)
			NewHeaderWriter(Fields{Dialects: []Dialect{IETF, Legacy}}).Write(h, &d, d.Denied())
			for name, want := range map[string]string{
				"RateLimit-Policy": tt.policy, "RateLimit": tt.state, "RateLimit-Reset": tt.reset, "Retry-After": tt.retry,
			} {
				if got := h.Get(name); got != want {
					t.Errorf("%s is %q, want %q", name, got, want)
				}
			}
			for _, name := range []string{"RateLimit-Policy", "RateLimit"} {
				if _, err := httpsfv.UnmarshalList(h.Values(name)); len(h.Values(name)) > 0 && err != nil {
					t.Errorf("%s: %v", name, err)
				}
			}
		})
	}
}

func TestPolicyHeader(t *testing.T) {
	t.Parallel()
	p := policy.Policy{Name: "api", Limits: []limiter.Limit{
		{Name: "burst", Algorithm: limiter.TokenBucket, Count: 20, Period: time.Second},
		{Name: "minute", Algorithm: limiter.SlidingWindow, Count: 600, Period: time.Minute},
	}}
	d := policy.NewPlan(&p).Decide(1, []limiter.Result{{Allowed: true, Limit: 20}, {Allowed: true, Limit: 600}})
	for _, c := range []struct {
		name   string
		change func(first *Limit)
		want   string
	}{
		{"as configured", func(*Limit) {}, `"burst";q=20;w=1, "minute";q=600;w=60`},
		{"a share", func(l *Limit) { l.quota = 6 }, `"burst";q=6;w=1, "minute";q=600;w=60`},
		{"unknown", func(l *Limit) { *l = Limit{uncounted: true} }, `"minute";q=600;w=60`},
		{"escapes", func(l *Limit) {
			l.name = `a"b`
			l.unit = `c\`
		}, `"a\"b";q=20;qu="c\\";w=1, "minute";q=600;w=60`},
		{"invalid name", func(l *Limit) {
			l.name = "a\r\nb"
			l.unit = "c"
		}, ""},
		{"invalid unit", func(l *Limit) { l.unit = "\u20ac" }, ""},
	} {
		limits := appendLimits(nil, &d)
		c.change(&limits[0])
		if got := string(appendPolicyHeader([]byte("before "), limits)); got != "before "+c.want {
			t.Errorf("%s: got %s, want before %s", c.name, got, c.want)
		}
	}
}
