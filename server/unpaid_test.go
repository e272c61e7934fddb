package server

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const (
	usdBudget  = "{name: budget, algorithm: fixed_window, rate: 1/day, align: first, unit: usd}"
	twoPrices  = "prices: {per: 1M, sets: [{name: m, costs: {input: 1, output: 2}}]}"
	unpaidText = "gives it no cost"
)

var byKey = httpapi.ByFunc(func(*http.Request) string { return "k" })

const budgetPolicies = `policies:
  - {name: plain, match: {path: /plain}, limits: [` + usdBudget + `, {name: calls, rate: 99/h}, {name: slots, algorithm: concurrency, count: 9}]}
  - {name: priced, match: {path: /priced}, limits: [` + usdBudget + `], ` + twoPrices + `, cost: {named: [{name: output, default: 0}]}}
  - {name: stated, match: {path: /stated}, limits: [` + usdBudget + `], cost: {named: [{name: usd, default: 0}]}}
  - {name: defaults, match: {path: /defaults}, limits: [` + usdBudget + `], ` + twoPrices + `, cost: {named: [{name: input, default: 0}, {name: output, default: 0}]}}
  - {name: soft, match: {path: /soft}, limits: [{algorithm: fixed_window, rate: 1/day, unit: usd, soft: true}]}
  - {name: trial, match: {path: /trial}, shadow: true, limits: [` + usdBudget + `]}
`

func TestBudgetRefusesChecksWithoutCost(t *testing.T) {
	t.Parallel()
	s, warnings := startLogged(t, budgetPolicies)
	for _, c := range []struct{ path, body string }{
		{"/v1/check", `{"policy": "plain", "key": "k"}`},
		{"/v1/check", `{"policy": "plain", "key": "k", "cost": 5}`},
		{"/v1/check", `{"policy": "plain", "key": "k", "costs": {"calls": 2}}`},
		{"/v1/check", `{"policy": "plain", "key": "k", "costs": {"input": 0}}`},
		{"/v1/check", `{"policy": "priced", "key": "k", "costs": {"typo": 0}}`},
		{"/v1/check", `{"policy": "priced", "key": "k", "costs": {}}`},
		{"/v1/check", `{"key": "k", "attributes": {"path": "/priced"}}`},
		{"/v1/check", `{"key": "k", "limit": {"algorithm": "fixed_window", "rate": "1/day", "unit": "usd"}}`},
		{"/v1/check/batch", `{"checks": [{"policy": "priced", "key": "k"}]}`},
		{"/v1/acquire", `{"policy": "plain", "key": "k"}`},
		{"/v1/admit", `{"key": "k", "request": {"method": "GET", "path": "/plain", "peer": "192.0.2.1"}}`},
	} {
		if body := postJSON(s, c.path, c.body).Body.String(); !strings.Contains(body, `"status":400`) || !strings.Contains(body, unpaidText) {
			t.Errorf("%s %s: %s", c.path, c.body, body)
		}
	}

	server := httptest.NewServer(s.Handler())
	defer server.Close()
	remote := testkit.Value(client.New(client.Options{Addresses: []string{server.URL}}))
	defer remote.Close(t.Context())
	for name, node := range map[string]httpapi.Checker{"node": s.Node(), "client": remote} {
		if _, err := node.Check(t.Context(), policy.Request{Policy: "priced", Key: "k"}); !errors.Is(err, policy.ErrInput) {
			t.Errorf("%s: got %v", name, err)
		}
		app := httpapi.Middleware(node, byKey)(http.NotFoundHandler())
		if w := serve(app, "GET", "/priced"); w.Code != http.StatusBadRequest {
			t.Errorf("middleware of a %s: %d %s", name, w.Code, w.Body)
		}
	}
	if w := serve(s.Handler(), "GET", "/gateway/priced"); w.Code != http.StatusBadRequest {
		t.Errorf("gateway: %d %s", w.Code, w.Body)
	}

	if d, err := s.Node().Peek(t.Context(), "plain", "k"); err != nil || d.Limits[1].Remaining != 99 {
		t.Errorf("a refusal must charge nothing: %+v, %v", d.Limits, err)
	}
	if len(warnings(unpaidText)) != 1 {
		t.Errorf("the log has %q", warnings(""))
	}
}

func TestBudgetAcceptsStatedCostOfZero(t *testing.T) {
	t.Parallel()
	s, _ := startLogged(t, budgetPolicies)
	for _, fields := range []string{`"cost": 0`, `"peek": true`, `"receipt": true`, `"amounts": {"usd": "0"}`} {
		for _, name := range []string{"plain", "priced"} {
			if w := postJSON(s, "/v1/check", `{"policy": "`+name+`", "key": "k", `+fields+`}`); w.Code != http.StatusOK {
				t.Errorf("%s with %s: %d %s", name, fields, w.Code, w.Body)
			}
		}
	}
	if w := postJSON(s, "/v1/check", `{"policy": "priced", "key": "k", "costs": {"input": 0}}`); w.Code != http.StatusOK {
		t.Errorf("a priced cost of 0: %d %s", w.Code, w.Body)
	}
	if w := postJSON(s, "/v1/check?explain=1", `{"key": "k", "attributes": {"path": "/priced"}, "peek": true}`); strings.Contains(w.Body.String(), unpaidText) {
		t.Errorf("an explanation: %s", w.Body)
	}
	if w := serve(s.Handler(), "OPTIONS", "/gateway/priced", "Access-Control-Request-Method", "POST"); w.Code != http.StatusOK {
		t.Errorf("a preflight: %d %s", w.Code, w.Body)
	}
	for _, name := range []string{"stated", "defaults", "soft", "trial"} {
		if w := serve(s.Handler(), "GET", "/gateway/"+name); w.Code != http.StatusOK {
			t.Errorf("%s behind a gateway: %d %s", name, w.Code, w.Body)
		}
	}

	postJSON(s, "/v1/check", `{"attributes": {"path": "/stated"}, "key": "ip=192.0.2.1/32", "amounts": {"usd": "1"}}`)
	if w := serve(s.Handler(), "GET", "/gateway/stated"); w.Code != http.StatusTooManyRequests {
		t.Errorf("a spent budget behind a gateway: %d %s", w.Code, w.Body)
	}

	// The outer middleware has given the request's cost, so the inner one need not.
	costs := httpapi.WithCosts(func(*http.Request) policy.Costs { return policy.Costs{"input": 5} })
	app := httpapi.Middleware(s.Node(), byKey, costs)(httpapi.Middleware(s.Node(), byKey)(http.NotFoundHandler()))
	if w := serve(app, "GET", "/priced"); w.Code != http.StatusNotFound {
		t.Errorf("nested middleware: %d %s", w.Code, w.Body)
	}
}
