package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// cachingCaller posts as a client that caches denials does.
type cachingCaller struct {
	t    *testing.T
	node *murmurate.Node
	api  http.Handler
}

type cacheableDecision struct {
	Allowed  bool
	CacheMS  int64    `json:"cache_ms"`
	DeniedBy []string `json:"denied_by"`
	Decision *cacheableDecision
	Field    string
}

func newCachingCaller(t *testing.T, o murmurate.Options, policies ...policy.Policy) *cachingCaller {
	o.Alone = true
	o.Policies = testkit.Value(policy.NewSet(policies...))
	node := testnode.Start(t, o)
	return &cachingCaller{t, node, httpapi.New(httpapi.Options{Node: node}).Handler()}
}

func (c *cachingCaller) post(path, body string) (d cacheableDecision) {
	c.t.Helper()
	r := httptest.NewRequest(http.MethodPost, "http://localhost"+path, strings.NewReader(body))
	r.Header.Set("X-Murmurate-Caches-Denials", "1")
	w := httptest.NewRecorder()
	c.api.ServeHTTP(w, r)
	testkit.Must(c.t, json.Unmarshal(w.Body.Bytes(), &d))
	if d.Decision != nil {
		return *d.Decision
	}
	return d
}

// denials returns what why says about the key "k" in a policy, by limit and reason.
func (c *cachingCaller) denials(policyName string) map[string]int64 {
	report := testkit.Value(c.node.Why(c.t.Context(), policy.Target{Policy: policyName, Key: "k"}))
	counts := make(map[string]int64)
	for _, series := range report.Policies[0].Denials {
		counts[series.Limit+" "+series.Reason] += series.Count
	}
	return counts
}

func onePer(name string, period time.Duration) limiter.Limit {
	return limiter.Limit{Name: name, Algorithm: limiter.SlidingLog, Count: 1, Period: period}
}

func TestNodeSaysHowLongADenialMayBeCached(t *testing.T) {
	t.Parallel()
	hourly := []limiter.Limit{onePer("", time.Hour)}
	const check, admit = `{"policy":"p","key":"k"}`, `{"policy":"p","key":"k","request":{"method":"GET"}}`
	for name, c := range map[string]struct {
		policy     policy.Policy
		options    murmurate.Options
		path, body string
		want       int64
	}{
		"a long wait":  {policy.Policy{Limits: hourly}, murmurate.Options{}, "/v1/check", check, 1000},
		"an admission": {policy.Policy{Limits: hourly}, murmurate.Options{}, "/v1/admit", admit, 1000},
		"a short wait": {policy.Policy{Limits: []limiter.Limit{onePer("", 300*time.Millisecond)}}, murmurate.Options{}, "/v1/check", check, 300},
		"a tiny wait":  {policy.Policy{Limits: []limiter.Limit{onePer("", 99*time.Millisecond)}}, murmurate.Options{}, "/v1/check", check, 0},
		"a cooldown":   {policy.Policy{Limits: hourly, Cooldown: policy.Cooldown{For: time.Hour}}, murmurate.Options{}, "/v1/check", check, 1000},
		"an extending cooldown": {
			policy.Policy{Limits: hourly, Cooldown: policy.Cooldown{For: time.Hour, Extend: true}}, murmurate.Options{}, "/v1/check", check, 0,
		},
		"a concurrency limit": {
			policy.Policy{Limits: []limiter.Limit{{Algorithm: limiter.Concurrency, Count: 1, Period: time.Hour}}}, murmurate.Options{}, "/v1/admit", admit, 0,
		},
		"a receipt":  {policy.Policy{Limits: hourly}, murmurate.Options{}, "/v1/check", `{"policy":"p","key":"k","receipt":true}`, 0},
		"a peek":     {policy.Policy{Limits: hourly}, murmurate.Options{}, "/v1/check", `{"policy":"p","key":"k","peek":true}`, 0},
		"turned off": {policy.Policy{Limits: hourly}, murmurate.Options{NoDeniedCache: true}, "/v1/check", check, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.policy.Name = "p"
				caller := newCachingCaller(t, c.options, c.policy)
				if first := caller.post("/v1/admit", admit); !first.Allowed || first.CacheMS != 0 {
					t.Fatalf("the first call: %+v", first)
				}
				if d := caller.post(c.path, c.body); d.Allowed || d.CacheMS != c.want {
					t.Errorf("got %+v, want a denial with cache_ms %d", d, c.want)
				}
			})
		})
	}
}

func TestReportedDenialsAreCountedAndChargeNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		caller := newCachingCaller(t, murmurate.Options{},
			policy.Policy{Name: "wide", Limits: []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: 5, Period: time.Hour}}},
			policy.Policy{Name: "tight", Limits: []limiter.Limit{onePer("second", time.Second), {Name: "hour", Algorithm: limiter.SlidingLog, Count: 9, Period: time.Hour}}})
		const call = `{"key":"k","request":{"method":"GET"}`
		caller.post("/v1/admit", call+"}")
		denial := caller.post("/v1/admit", call+"}")
		report := func(count int, deniedBy ...string) cacheableDecision {
			return caller.post("/v1/admit", fmt.Sprintf(`%s,"cached_denials":{"count":%d,"denied_by":%s}}`, call, count, testkit.Value(json.Marshal(deniedBy))))
		}

		report(40, denial.DeniedBy...)
		time.Sleep(2 * time.Second) // the limit has room again
		report(policy.MaxCachedDenials, denial.DeniedBy...)
		if d := report(7, "removed"); d.Allowed {
			t.Error("a report of an unknown limit was admitted")
		}
		for _, count := range []int{0, policy.MaxCachedDenials + 1} {
			if d := report(count, denial.DeniedBy...); d.Field != "cached_denials.count" {
				t.Errorf("a count of %d: %+v", count, d)
			}
		}

		if got := fmt.Sprint(caller.denials("tight"), caller.denials("wide")); got != "map[second limit:1041] map[]" {
			t.Errorf("why counts %s", got)
		}
		if d := testkit.Value(caller.node.Peek(t.Context(), "wide", "k")); d.Remaining != 4 {
			t.Errorf("%d of 5 remain after one admission", d.Remaining)
		}
	})
}

func TestReportedDenialsKeepTheirReason(t *testing.T) {
	t.Parallel()
	caller := newCachingCaller(t, murmurate.Options{}, policy.Policy{Name: "p", Limits: []limiter.Limit{onePer("", time.Hour)}})
	testkit.Value(caller.node.SetOverride("p", "k", policy.Override{Blocked: true}, 0))
	if d := caller.post("/v1/check", `{"policy":"p","key":"k"}`); d.CacheMS != 1000 {
		t.Errorf("a blocked key: %+v", d)
	}
	caller.post("/v1/check/batch", `{"checks":[{"policy":"p","key":"k","cached_denials":{"count":9,"denied_by":["p"]}}]}`)
	if got := fmt.Sprint(caller.denials("p")); got != "map[ blocked:10]" {
		t.Errorf("why counts %s", got)
	}

	// No policy applies to this request any more.
	caller = newCachingCaller(t, murmurate.Options{}, policy.Policy{Name: "p", Match: policy.Match{Method: []string{"POST"}}, Limits: []limiter.Limit{onePer("", time.Hour)}})
	if d := caller.post("/v1/admit", `{"request":{"method":"GET"},"cached_denials":{"count":9,"denied_by":["p"]}}`); d.Allowed {
		t.Errorf("a report without a policy: %+v", d)
	}
}
