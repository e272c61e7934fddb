package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// startBilling returns a node and its API. "plan" counts requests and "llm" dollars, by attr:customer.
func startBilling(t *testing.T) (*murmurate.Node, http.Handler) {
	t.Helper()
	quota := func(unit string) []limiter.Limit {
		spec := policy.LimitSpec{Algorithm: "quota", Rate: "100/quarter", Unit: unit, Durable: new(true)}
		return []limiter.Limit{testkit.Value(spec.Limit())}
	}
	key := []string{"attr:customer"}
	set := newSet(t,
		policy.Policy{
			Name: "plan", Key: key, StoreKeys: true, Limits: quota(""),
			Tiers: policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "staff", Unlimited: true}}},
		},
		policy.Policy{Name: "llm", Key: key, Limits: quota("usd"), Prices: policy.Prices{By: "attr:model", Default: "small", Sets: []policy.PriceSet{
			{Name: "small", Costs: map[string]policy.Amount{"input_tokens": 1, "output_tokens": 10}},
			{Name: "large-*", Costs: map[string]policy.Amount{"input_tokens": 100, "output_tokens": 1000}},
			{Name: "embedding", Costs: map[string]policy.Amount{"input_tokens": 2}},
		}}})
	node := testnode.Start(t, murmurate.Options{Policies: set, DataDir: t.TempDir()})
	return node, httpapi.New(httpapi.Options{Node: node, Tokens: []string{adminToken}, CheckTokens: []string{checkToken}}).Handler()
}

func TestAdjustListAndErase(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	_, api := startBilling(t)
	address := serve(t, api)
	app := connect(t, client.Options{}, address)
	admin := connect(t, client.Options{Token: adminToken}, address)
	customer := func(name string) policy.Target {
		return policy.Target{Policy: "plan", Attributes: policy.Values{Attrs: map[string]string{"customer": name}}}
	}
	for _, name := range []string{"a", "b", "=c", "gone"} {
		testkit.Value(app.Adjust(ctx, policy.Adjustment{Target: customer(name), Cost: 120}))
	}
	if found, err := admin.Erase(ctx, customer("gone")); !found || err != nil {
		t.Errorf("erasing: %v, %v", found, err)
	}
	credit := policy.Adjustment{Target: policy.Target{Policy: "plan", Key: "a"}, Cost: -50, ID: "ticket"}
	for _, repeated := range []bool{false, true} {
		if d, err := admin.Adjust(ctx, credit); err != nil || d.Remaining != 30 || d.Repeated != repeated {
			t.Errorf("a credit: %+v, %v", d, err)
		}
	}

	q := policy.UsageQuery{Policy: "plan", PageSize: 2}
	_, errAdjust := app.Adjust(ctx, credit)
	_, errErase := app.Erase(ctx, customer("b"))
	_, errList := app.ListUsage(ctx, q)
	for _, err := range []error{errAdjust, errErase, errList} {
		if refusal, ok := errors.AsType[*client.StatusError](err); !ok || refusal.Status != http.StatusForbidden || errors.Is(err, client.ErrUnavailable) {
			t.Errorf("with a check token: %v", err)
		}
	}
	if _, err := admin.ListUsage(ctx, policy.UsageQuery{Policy: "plan", Period: "soon"}); !errors.Is(err, policy.ErrInput) {
		t.Errorf("a bad period: %v", err)
	}

	totals := make(map[string]int64)
	for more := true; more; more = q.Cursor != "" {
		page := testkit.Value(admin.ListUsage(ctx, q))
		for _, row := range page.Rows {
			totals[row.Key] += row.Used
		}
		q.Cursor = page.NextCursor
	}
	if got := fmt.Sprint(totals); got != "map[=c:120 a:70 b:120]" {
		t.Errorf("the list has %s", got)
	}
	if p := testkit.Value(app.Policies().Policy("plan")); !p.Tiers.Sets[0].Unlimited || p.Limits[0].Calendar != limiter.Quarter {
		t.Errorf("the client knows the policy as %+v", p)
	}
}

func TestAdjustSendsWhatSelectsThePrices(t *testing.T) {
	t.Parallel()
	node, api := startBilling(t)
	attributes := policy.Values{Attrs: map[string]string{"customer": "a", "model": "large-1"}}
	batchJob := policy.Adjustment{Target: policy.Target{Policy: "llm", Attributes: attributes}, Costs: policy.Costs{"input_tokens": 3}}
	testkit.Value(connect(t, client.Options{}, serve(t, api)).Adjust(t.Context(), batchJob))
	if got := used(t, node, "llm", "attr:customer=a"); got != 300 {
		t.Errorf("used %d, want 300", got)
	}
}

func TestRetriedAdjustmentCountsOnce(t *testing.T) {
	t.Parallel()
	node, api := startBilling(t)
	for _, lost := range []int32{1, 2} {
		var attempts atomic.Int32
		lossy := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost && attempts.Add(1) <= lost {
				api.ServeHTTP(httptest.NewRecorder(), r)
				panic(http.ErrAbortHandler)
			}
			api.ServeHTTP(w, r)
		})
		c := connect(t, client.Options{}, serve(t, lossy), serve(t, lossy))
		key := fmt.Sprint("attr:customer=", lost)
		_, err := c.Adjust(t.Context(), policy.Adjustment{Target: policy.Target{Policy: "plan", Key: key}, Cost: 7})
		var want error
		if lost == 2 {
			want = policy.ErrMaybeApplied
		}
		if got := used(t, node, "plan", key); got != 7 || attempts.Load() != 2 || !errors.Is(err, want) {
			t.Errorf("%d answers lost: used %d after %d attempts, %v", lost, got, attempts.Load(), err)
		}
	}
}

func TestListUsageOutlastsTheTimeoutOfChecks(t *testing.T) {
	t.Parallel()
	const timeout = client.DefaultTimeout
	_, api := startBilling(t)
	slow := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(timeout + timeout/10)
		api.ServeHTTP(w, r)
	}))
	_, err := connect(t, client.Options{Token: adminToken, Timeout: timeout}, slow).ListUsage(t.Context(), policy.UsageQuery{Policy: "plan"})
	testkit.Must(t, err)
}

// A handler's reports cost the same whether the middleware has a node or a client.
func TestReportUsage(t *testing.T) {
	t.Parallel()
	const estimate = 5
	node, api := startBilling(t)
	remote := connect(t, client.Options{}, serve(t, api))
	usage := func(object, model string) policy.Settlement {
		return policy.Settlement{Usage: []byte(object), Model: model}
	}
	const openAI = `{"prompt_tokens":7,"completion_tokens":2}`
	want := make(map[string]int64)
	for name, test := range map[string]struct {
		reports []policy.Settlement
		used    int64
	}{
		"response": {[]policy.Settlement{usage(openAI, "")}, 27},
		"chunks":   {[]policy.Settlement{usage(`null`, "large-1"), usage(openAI, ""), usage(``, "")}, 2700},
		"events":   {[]policy.Settlement{usage(`{"input_tokens":7,"output_tokens":1}`, "large-1"), usage(`{"input_tokens": null,"output_tokens":3}`, "")}, 3700},
		"model":    {[]policy.Settlement{usage(`null`, "large-1")}, estimate},
		"costs":    {[]policy.Settlement{usage(openAI, ""), {Costs: policy.Costs{"output_tokens": 4, "unknown": 1}}}, 47},
		"unpriced": {[]policy.Settlement{usage(openAI, "embedding")}, 14},
	} {
		handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			for _, report := range test.reports {
				testkit.Must(t, httpapi.ReportUsage(r.Context(), report))
			}
			if err := httpapi.ReportUsage(r.Context(), usage(`[1]`, "small")); !errors.Is(err, policy.ErrInput) {
				t.Errorf("a list as the usage: %v", err)
			}
		})
		for customer, checker := range map[string]httpapi.Checker{name + "-node": node, name + "-client": remote} {
			want[customer] = test.used
			attributes := map[string]string{"customer": customer}
			limit := httpapi.Middleware(checker, httpapi.ByHeader("X-Api-Key"), httpapi.WithPolicy("llm"), httpapi.WithReportedCosts(),
				httpapi.WithAttributes(func(_ *http.Request, name string) string { return attributes[name] }),
				httpapi.WithCosts(func(*http.Request) policy.Costs { return policy.Costs{"input_tokens": estimate} }))
			limit(handler).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil))
		}
	}
	testkit.Must(t, remote.Close(context.Background())) // waits for its settlements
	for customer, units := range want {
		testkit.Eventually(t, "the settlement of "+customer, func() bool { return used(t, node, "llm", "attr:customer="+customer) == units })
	}
}
