package httpapi_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// requestsAndTokens allows 10 requests and 15 tokens, and refills too slowly to matter.
func requestsAndTokens() policy.Policy {
	const year = 365 * 24 * time.Hour
	return policy.Policy{Name: "llm", Limits: []limiter.Limit{
		{Name: "requests", Algorithm: limiter.TokenBucket, Count: 10, Period: year},
		{Name: "tokens", Algorithm: limiter.TokenBucket, Count: 15, Period: year, Unit: limiter.Tokens},
	}}
}

// leftIn lists what each limit of an answer has left.
func leftIn(answer any) string {
	var left []any
	limits, _ := answer.(map[string]any)["limits"].([]any)
	for _, l := range limits {
		left = append(left, l.(map[string]any)["remaining"])
	}
	return fmt.Sprint(left)
}

func TestNamedCostsOverHTTP(t *testing.T) {
	t.Parallel()
	p := requestsAndTokens()
	p.Limits = append(p.Limits, limiter.Limit{Name: "slots", Algorithm: limiter.Concurrency, Count: 3, Period: time.Hour})
	node := alone(t, p)
	h := httpapi.New(httpapi.Options{Node: node, Explain: node.Explain, Tokens: []string{"t"}}).Handler()
	receipt := ""
	for _, step := range []struct {
		path, body string
		status     int
		left       string
	}{
		{"/v1/check", `{"policy":"llm","key":"a","costs":{"tokens":7},"peek":true}`, 200, "[10 15 3]"},
		{"/v1/check", `{"policy":"llm","key":"a","costs":{"tokens":7}}`, 200, "[9 8 3]"},
		{"/v1/check", `{"policy":"llm","key":"a","costs":{"tokens":9}}`, 429, "[9 8 3]"},
		{"/v1/check", `{"attributes":{},"key":"a","costs":{"tokens":2.0,"requests":null},"receipt":true}`, 200, "[8 6 3]"},
		{"/v1/settle", `{"receipt":"RECEIPT","costs":{"tokens":0}}`, 200, "[8 8]"},
		{"/v1/acquire", `{"policy":"llm","key":"a","costs":{"tokens":0},"receipt":true}`, 200, "[7 8 2]"},
		{"/v1/settle", `{"receipt":"RECEIPT","costs":{"tokens":5}}`, 200, "[7 3]"},
		{"/v1/check", `{"policy":"llm","key":"a","costs":{},"receipt":true}`, 200, "[6 2 2]"},
		{"/v1/settle", `{"receipt":"RECEIPT","costs":{}}`, 200, "[6 2]"},
		{"/v1/check", `{"policy":"llm","key":"b","cost":7}`, 200, "[3 8 3]"},
	} {
		status, _, answer := post(t, h, step.path, strings.ReplaceAll(step.body, "RECEIPT", receipt))
		if status != step.status || leftIn(answer) != step.left {
			t.Errorf("%s %s: %d with %s left, want %d with %s", step.path, step.body, status, leftIn(answer), step.status, step.left)
		}
		receipt, _ = answer["receipt"].(string)
	}

	_, _, batch := post(t, h, "/v1/check/batch", `{"checks":[{"policy":"llm","key":"c","costs":{"tokens":7}},
		{"policy":"llm","key":"d","costs":{"bytes":7}},{"policy":"llm","key":"e"}]}`)
	results := batch["results"].([]any)
	if leftIn(results[0]) != "[9 8 3]" || !strings.Contains(fmt.Sprint(results[1]), "checks[1].costs.bytes") || leftIn(results[2]) != "[9 14 3]" {
		t.Errorf("the batch is answered with %v", results)
	}

	w := httpapi.Serve(h, http.MethodPost, "/v1/check?explain=1", `{"attributes":{},"key":"f","costs":{"tokens":7}}`, "Authorization", "Bearer t")
	if !strings.Contains(w.Body.String(), `"costs":{"requests":1,"slots":1,"tokens":7}`) {
		t.Errorf("explained as %s", w.Body)
	}
}

func TestInvalidNamedCostsOverHTTP(t *testing.T) {
	t.Parallel()
	h := httpapi.New(httpapi.Options{Node: alone(t, requestsAndTokens())}).Handler()
	_, _, answer := post(t, h, "/v1/check", `{"policy":"llm","key":"a","receipt":true}`)
	for fields, want := range map[string]string{
		`"costs":7`:                       "costs: must be an object, got a number",
		`"costs":{"tokens":"7"}`:          "costs.tokens: must be a whole number, got a string",
		`"costs":{"tokens":1.5}`:          "costs.tokens: must be a whole number, got 1.5",
		`"costs":{"tokens":-1}`:           "costs.tokens: must be 0 to",
		`"costs":{"tokens":1e16}`:         "costs.tokens: must be 0 to",
		`"costs":{"tokens":1,"tokens":2}`: "costs.tokens: is given twice",
		`"costs":{"Tokens":1}`:            `valid names are requests, tokens (did you mean "tokens"?)`,
		`"costs":{"tokens":1},"cost":0`:   "costs: give either cost or costs",
	} {
		for path, rest := range map[string]string{"/v1/check": `"policy":"llm","key":"a"`, "/v1/settle": fmt.Sprintf(`"receipt":%q`, answer["receipt"])} {
			status, _, problem := post(t, h, path, "{"+rest+","+fields+"}")
			if detail, _ := problem["detail"].(string); status != http.StatusBadRequest || !strings.Contains(detail, want) {
				t.Errorf("%s %s: %d %q, want %q", path, fields, status, detail, want)
			}
		}
	}
	if _, _, after := post(t, h, "/v1/check", `{"policy":"llm","key":"a","peek":true}`); leftIn(after) != "[9 14]" {
		t.Errorf("the refused calls leave %s", leftIn(after))
	}
}

// A handler that streams reports its usage in a header that is never sent.
func TestMiddlewareSettlesNamedCosts(t *testing.T) {
	t.Parallel()
	node := alone(t, requestsAndTokens())
	limit := httpapi.Middleware(node, byKey,
		httpapi.WithCosts(func(*http.Request) policy.Costs { return policy.Costs{"tokens": 7} }),
		httpapi.WithCostsAfter(func(_ *http.Request, _ int, header http.Header, _ int64, _ time.Duration) policy.Costs {
			used, _ := strconv.ParseInt(header.Get("X-Used"), 10, 64)
			return policy.Costs{"tokens": used}
		}))
	server := httptest.NewServer(limit(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		w.Header().Set("X-Used", r.URL.Query().Get("used"))
	})))
	defer server.Close()
	for _, step := range []struct {
		used             string
		status           int
		requests, tokens int64
	}{{"1", 200, 9, 14}, {"-1", 200, 8, 7}, {"4", 200, 7, 3}, {"1", 429, 7, 3}} {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+"?used="+step.used, nil)
		r.Header.Set("X-Api-Key", "k")
		response, err := server.Client().Do(r)
		testkit.Must(t, err)
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()
		d, err := node.Peek(t.Context(), "llm", "header:x-api-key=k")
		if err != nil || response.StatusCode != step.status || response.Header.Get("X-Used") != "" ||
			d.Limits[0].Remaining != step.requests || d.Limits[1].Remaining != step.tokens {
			t.Errorf("%+v: status %d, %+v, %v", step, response.StatusCode, d.Limits, err)
		}
	}
}

func TestMiddlewareMisusesNamedCosts(t *testing.T) {
	t.Parallel()
	node := alone(t, requestsAndTokens())
	before := func(costs policy.Costs) httpapi.Option {
		return httpapi.WithCosts(func(*http.Request) policy.Costs { return costs })
	}
	after := httpapi.WithCostsAfter(func(*http.Request, int, http.Header, int64, time.Duration) policy.Costs { return nil })
	for _, row := range []struct {
		node    httpapi.Checker
		options []httpapi.Option
		want    string
	}{
		{node, []httpapi.Option{before(policy.Costs{"tokens": -1})}, "WithCosts returned an invalid cost: costs.tokens"},
		{node, []httpapi.Option{before(policy.Costs{"bytes": 1})}, "valid names are requests, tokens"},
		{node, []httpapi.Option{before(nil), httpapi.WithCost(func(*http.Request) int64 { return 1 })}, "either WithCost or WithCosts"},
		{node, []httpapi.Option{after, httpapi.WithCostAfter(failures)}, "either WithCostAfter or WithCostsAfter"},
		{node, []httpapi.Option{after, httpapi.WithoutEstimate()}, "WithoutEstimate goes with WithCostAfter"},
		{struct{ httpapi.Checker }{node}, []httpapi.Option{after}, "needs a node with SettleSoon and SettleCostsSoon"},
	} {
		w := send(httpapi.Middleware(row.node, byKey, row.options...)(ok), "X-Api-Key", "k")
		if w.Code != http.StatusInternalServerError || !strings.Contains(w.Body.String(), row.want) {
			t.Errorf("%d %s, want %s", w.Code, w.Body, row.want)
		}
	}
}
