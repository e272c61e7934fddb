package integration

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestWaitsUnderAnOverrideThatExpires(t *testing.T) {
	t.Parallel()
	const life, day = 3 * time.Second, 24 * time.Hour
	fast := limiter.Limit{Name: "burst", Algorithm: limiter.TokenBucket, Count: 1, Period: time.Second}
	for name, c := range map[string]struct {
		override    policy.Override
		configured  policy.Override
		cooldown    time.Duration
		spent, cost int64
		want        time.Duration
	}{
		"a block":                      {override: blocked, cost: 1, want: life},
		"a count of 0":                 {override: withLimits(dayOf(0)), cost: 1, want: life},
		"a cost above its limit":       {override: withLimits(burstOf(2)), cost: 5, want: life},
		"a window that outlasts it":    {override: withLimits(dayOf(2)), spent: 2, cost: 1, want: life},
		"a bucket that outlasts it":    {override: withLimits(burstOf(2)), spent: 2, cost: 1, want: life},
		"a wait that ends before it":   {override: withLimits(fast), spent: 1, cost: 1, want: time.Second},
		"a limit that it leaves":       {override: withLimits(dayOf(100)), spent: 10, cost: 1, want: 6 * time.Minute},
		"a boost that is used up":      {override: withLimits(burstOf(100), dayOf(30)), spent: 30, cost: 1, want: day},
		"too little left afterwards":   {override: withLimits(burstOf(100), dayOf(15)), spent: 15, cost: 8, want: day},
		"a cost above the policy's":    {override: blocked, cost: 11, want: limiter.Never},
		"a cost that only it allows":   {override: withLimits(burstOf(15)), spent: 8, cost: 12, want: limiter.Never},
		"a configured block beneath":   {override: withLimits(dayOf(2)), configured: blocked, spent: 2, cost: 1, want: limiter.Never},
		"a configured limit beneath":   {override: blocked, configured: withLimits(burstOf(15)), cost: 12, want: life},
		"unlimited beneath":            {override: withLimits(dayOf(30)), configured: unlimited, spent: 10, cost: 50, want: life},
		"a cool-down that outlasts it": {override: withLimits(dayOf(2)), cooldown: time.Minute, spent: 2, cost: 1, want: time.Minute},
	} {
		p := burstAndDay()
		if o := c.configured; o.Blocked || o.Unlimited || o.Limits != nil {
			o.Key = "k"
			p = burstAndDay(o)
		}
		p.Cooldown.For = c.cooldown
		testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
			override(t, n, "k", replacing(c.override), life)
			if c.spent > 0 {
				if d, _ := n.AllowN(t.Context(), "api", "k", c.spent); !d.Allowed {
					t.Fatalf("%s: cannot spend", name)
				}
			}
			r := policy.Request{Policy: "api", Key: "k", Cost: c.cost}
			check, _ := n.Check(t.Context(), r)
			batch := n.CheckAll(t.Context(), []policy.Request{r})[0].Decision
			r.Peek = true
			peek, _ := n.Check(t.Context(), r)
			for how, d := range map[string]policy.Decision{"check": check, "batch": batch, "peek": peek} {
				if d.Allowed || d.RetryAfter != c.want {
					t.Errorf("%s: %s: allowed %v, retry after %v, want %v", name, how, d.Allowed, d.RetryAfter, c.want)
				}
			}
			if c.want != limiter.Never {
				time.Sleep(c.want + time.Millisecond)
				if d, _ := n.AllowN(t.Context(), "api", "k", c.cost); !d.Allowed {
					t.Errorf("%s: denied after the wait, for another %v", name, d.RetryAfter)
				}
			}
		}, p)
	}
}

func TestWaitOutlastsATemporaryBlock(t *testing.T) {
	t.Parallel()
	slots := policy.Policy{Name: "slots", Limits: []limiter.Limit{{Algorithm: limiter.Concurrency, Count: 1, Period: time.Minute}}}
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		for name, wait := range map[string]func(context.Context, policy.Request) error{
			"api": func(ctx context.Context, r policy.Request) error {
				_, err := n.Wait(ctx, r.Policy, r.Key)
				return err
			},
			"slots": func(ctx context.Context, r policy.Request) error {
				_, _, err := n.WaitAcquire(ctx, r)
				return err
			},
		} {
			if _, err := n.SetOverride(name, "k", blocked, 3*time.Second); err != nil {
				t.Fatal(err)
			}
			r := policy.Request{Policy: name, Key: "k"}
			began := time.Now()
			short, cancel := context.WithTimeout(t.Context(), time.Second)
			if err := wait(short, r); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > 0 {
				t.Errorf("%s, with too short a deadline: %v after %v", name, err, time.Since(began))
			}
			cancel()
			if err := wait(t.Context(), r); err != nil || time.Since(began).Truncate(100*time.Millisecond) != 3*time.Second {
				t.Errorf("%s: %v after %v", name, err, time.Since(began))
			}
		}
	}, burstAndDay(), slots)
}

// answerOf returns the status, headers and body that h answers with.
func answerOf(h http.Handler, method, path, body string) string {
	w := httptest.NewRecorder()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header["X-User"] = []string{"other", "ana"}
	h.ServeHTTP(w, r)
	var text strings.Builder
	_ = w.Result().Write(&text)
	return text.String()
}

func wantParts(t *testing.T, what, answer string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if absent, ok := strings.CutPrefix(part, "!"); strings.Contains(answer, absent) == ok {
			t.Errorf("%s: want %q in\n%s", what, part, answer)
		}
	}
}

func TestTemporaryBlockOverHTTP(t *testing.T) {
	t.Parallel()
	site := policy.Policy{Name: "site", Key: []string{"header:X-User"}, Limits: []limiter.Limit{{Name: "all", Algorithm: limiter.TokenBucket, Count: 99, Period: time.Hour}}}
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		api := httpapi.New(httpapi.Options{Node: n, Overrides: n, OpenAdmin: true, Fields: httpapi.Fields{Dialects: []httpapi.Dialect{httpapi.IETF}}}).Handler()
		client, err := httpapi.NewClientAddress(httpapi.ClientAddressOptions{TrustedProxies: []string{"none"}})
		if err != nil {
			t.Fatal(err)
		}
		middleware := httpapi.Middleware(n, httpapi.ByHost(), httpapi.WithClientAddress(client))(http.NotFoundHandler())
		const address = "192.0.2.1" // that of httptest
		answerOf(api, "PUT", "/v1/overrides/api/"+address, `{"blocked":true,"expires_in":"3s"}`)
		wantParts(t, "check", answerOf(api, "POST", "/v1/check", `{"policy":"api","key":"`+address+`"}`), `"retry_after_ms":3000`, "!-1")
		wantParts(t, "peek", answerOf(api, "GET", "/v1/keys/api/"+address, ""), `"retry_after_ms":3000`, `!"used"`)
		for name, h := range map[string]http.Handler{"gateway": api, "middleware": middleware} {
			wantParts(t, name, answerOf(h, "GET", "/gateway", ""), " 429 ", "Retry-After: 3\r\n", `"burst";r=0;t=3`, "try again in 3 s")
		}
		time.Sleep(4 * time.Second)
		answerOf(api, "PUT", "/v1/overrides/site/ana", `{"blocked":true,"expires_in":"5s"}`)
		wantParts(t, "one of two values is blocked", answerOf(middleware, "GET", "/", ""), "Retry-After: 5\r\n")
		time.Sleep(6 * time.Second)
		answerOf(api, "PUT", "/v1/overrides/api/"+address, `{"limits":[{"name":"day","rate":"1/24h"}],"expires_in":"7s"}`)
		wantParts(t, "the last unit", answerOf(middleware, "GET", "/", ""), " 404 ", `"day";r=0;t=7`)
	}, burstAndDay(), site)
}

func TestLayersOverHTTP(t *testing.T) {
	t.Parallel()
	log := limiter.Limit{Name: "day", Algorithm: limiter.SlidingLog, Count: 50, Period: 24 * time.Hour}
	p := burstAndDay(policy.Override{Key: "partner", Limits: []limiter.Limit{log}}, policy.Override{CIDR: "10.0.0.0/8", Blocked: true})
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		api := httpapi.New(httpapi.Options{Node: n, Overrides: n, OpenAdmin: true}).Handler()
		const (
			path  = "/v1/overrides/api/k"
			boost = `"limits":[{"name":"day","rate":"900/24h"}],"layer":true,"expires_in":"1h"}`
			layer = `{"policy":"api","key":"k","layer":true}`
		)
		fingerprint, _ := n.Fingerprint("api", "partner")
		for _, c := range []struct {
			method, path, body string
			want               []string
		}{
			{"PUT", path, `{"limits":[{"name":"day","rate":"90/24h","algorithm":"sliding_window"}],"note":"a"}`, []string{`"created_at":"2000-01-01T00:00:00Z","note":"a"`, "!replaced"}},
			{"POST", "/v1/overrides/remove", layer, []string{" 404 "}},
			{"PUT", path, "{" + boost, []string{`"algorithm":"sliding_window","count":900`, `"layer":true,"beneath":{`, "!replaced", "!warnings"}},
			{"GET", path, "", []string{`"count":900`, `"layer":true,"beneath":{`, `"note":"a"`}},
			{"GET", "/v1/overrides", "", []string{`"layer":true},{`, "!beneath"}},
			{"POST", "/v1/overrides/remove", layer, []string{`"count":900`, "!beneath"}},
			{"GET", path, "", []string{`"note":"a"`, "!layer"}},
			{"PUT", path, `{"blocked":true}`, []string{`"replaced":[{`, `"note":"a"`}},
			{"PUT", path, "{" + boost, []string{"does not lift a block"}},
			{"DELETE", path, "", []string{`"layer":true,"beneath":{`}},
			{"GET", path, "", []string{" 404 "}},
			{"PUT", path, `{"blocked":true,"layer":true}`, []string{" 400 ", `"field":"expires_in"`}},
			{"PUT", path, `{"blocked":true,"note":"\u001b"}`, []string{" 400 ", `"field":"note"`}},
			{"POST", "/v1/overrides/remove", `{"policy":"api","key":"k","layer":"yes"}`, []string{" 400 ", `"field":"layer"`}},
			{"PUT", "/v1/overrides/api/" + fingerprint, "{" + boost, []string{`"algorithm":"sliding_log"`, "!warnings"}},
			{"PUT", "/v1/overrides/api/partner", `{"limits":[{"name":"burst","rate":"9/s"}]}`, []string{"replaces one in the configuration"}},
			{"POST", "/v1/overrides/set", `{"policy":"api","cidr":"10.1.0.0/16",` + boost, []string{"does not lift a block"}},
			{"POST", "/v1/overrides/set", `{"policy":"api","attributes":{"ip":"10.2.0.1"},` + boost, []string{"does not lift a block"}},
		} {
			wantParts(t, c.method+" "+c.path+" "+c.body, answerOf(api, c.method, c.path, c.body), c.want...)
		}
	}, p)
}
