package httpapi

import (
	"net/http"
	"strings"
	"testing"
)

// dashboardAPI has a dashboard that answers with the path that it was given.
func dashboardAPI(t *testing.T, o Options) *API {
	t.Helper()
	o.Node = newFake(t, api())
	o.Metrics = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the metrics were served") })
	o.Dashboard = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Served", r.URL.Path) })
	return New(o)
}

func TestDashboardTokens(t *testing.T) {
	t.Parallel()
	const file, data, action = "GET /ui/app.js", "GET /ui/api/activity", "POST /ui/api/demo/n1/kill"
	admin := Options{Tokens: []string{"admin"}}
	both := Options{Tokens: []string{"admin"}, CheckTokens: []string{"check"}}
	for _, c := range []struct {
		options        Options
		request, token string
		want, public   int // public: beside http.admin_listen
	}{
		{Options{}, data, "", 200, 200},
		{Options{}, action, "", 403, 403},
		{admin, data, "", 200, 200},
		{admin, action, "", 401, 403},
		{admin, action, "admin", 200, 403},
		{both, "GET /ui", "", 302, 302},
		{both, "GET /ui/", "", 200, 200},
		{both, file, "", 200, 200},
		{both, file, "wrong", 200, 200},
		{both, "HEAD /ui/", "", 200, 200},
		{both, "POST /ui/app.js", "admin", 405, 405},
		{both, data, "", 401, 401},
		{both, "HEAD /ui/api/activity", "", 401, 401},
		{both, data, "wrong", 401, 401},
		{both, data, "check", 200, 200},
		{both, data, "admin", 200, 200},
		{both, action, "", 401, 401},
		{both, action, "check", 403, 403},
		{both, action, "admin", 200, 403},
		{both, "DELETE /ui/api/demo/n1", "admin", 405, 405},
	} {
		a := dashboardAPI(t, c.options)
		method, path, _ := strings.Cut(c.request, " ")
		for i, h := range []http.Handler{a.Handler(), a.Public()} {
			want := []int{c.want, c.public}[i]
			if w := serve(h, method, path, "", tokenHeader, c.token); w.Code != want || (w.Header().Get("Served") == path) != (want == 200) {
				t.Errorf("%s with token %q, listener %d: status %d, served %q; want %d", c.request, c.token, i, w.Code, w.Header().Get("Served"), want)
			}
		}
	}
}

func TestDashboardActionsRefuseOtherSites(t *testing.T) {
	t.Parallel()
	h := dashboardAPI(t, Options{OpenAdmin: true}).Handler()
	for site, want := range map[string]int{"same-origin": 200, "cross-site": 403} {
		if w := serve(h, "POST", "http://localhost/ui/api/demo/n1/kill", "", "Sec-Fetch-Site", site); w.Code != want {
			t.Errorf("%s: status %d, want %d", site, w.Code, want)
		}
	}
}

func TestDashboardPathSpellings(t *testing.T) {
	t.Parallel()
	h := dashboardAPI(t, Options{Tokens: []string{"admin"}, CheckTokens: []string{"check"}}).Handler()
	for _, path := range []string{
		"/ui/api",
		"/ui/%61pi/activity",
		"/ui/api%2Factivity",
		"/ui%2Fapi%2Factivity",
		"/%75i/api/activity",
		"//ui/api/activity",
		"/uix",
		"/ui//api/activity",
		"/ui/./api/activity",
		"/ui/x/../api/activity",
		"/ui/../metrics",
		"/ui%2F..%2Fmetrics",
		"/ui/%2E%2E/metrics",
		"/ui/x/%2E%2E/api/activity",
		"/ui/%2Fapi/activity",
	} {
		if w := serve(h, "GET", path, ""); w.Code != 401 || w.Header().Get("Served") != "" {
			t.Errorf("%s without a token: status %d, served %q", path, w.Code, w.Header().Get("Served"))
		}
	}
	if w := serve(h, "POST", "/ui/api%2Fdemo/n1/kill", "", tokenHeader, "check"); w.Header().Get("Served") != "" {
		t.Errorf("an action with a check token: status %d", w.Code)
	}
}

func TestDashboardBelowPrefix(t *testing.T) {
	t.Parallel()
	h := http.StripPrefix("/limits", dashboardAPI(t, Options{CheckTokens: []string{"check"}}).Handler())
	if w := serve(h, "GET", "/limits/ui", ""); w.Code != 302 || w.Header().Get("Location") != "ui/" {
		t.Errorf("status %d to %q", w.Code, w.Header().Get("Location"))
	}
	if w := serve(h, "GET", "/limits/ui/", ""); w.Header().Get("Served") != "/ui/" {
		t.Errorf("the page: status %d", w.Code)
	}
	if w := serve(h, "GET", "/limits/ui/api/activity", ""); w.Code != 401 {
		t.Errorf("the data: status %d", w.Code)
	}
}

func TestWithoutDashboard(t *testing.T) {
	t.Parallel()
	h := New(Options{Node: newFake(t, api()), CheckTokens: []string{"check"}}).Handler()
	for token, want := range map[string]int{"": 401, "check": 404} {
		if w := serve(h, "GET", "/ui/", "", tokenHeader, token); w.Code != want {
			t.Errorf("token %q: status %d, want %d", token, w.Code, want)
		}
	}
}

func TestDashboardUsage(t *testing.T) {
	t.Parallel()
	const path = "/ui/api/usage"
	a := New(Options{
		Node:        newFake(t, api()),
		Dashboard:   http.NotFoundHandler(),
		Tokens:      []string{"admin"},
		CheckTokens: []string{"check"},
	})
	for _, c := range []struct {
		token, body string
		status      int
		marked      bool
	}{
		{"admin", `{"policy":"api"}`, 200, false},
		{"admin", `{"policy":"api","format":"csv"}`, 200, true},
		{"admin", `{"policy":"none","format":"csv"}`, 404, false},
		{"admin", `{"policy":1}`, 400, false},
		{"check", `{"policy":"api"}`, 403, false},
	} {
		w := serve(a.Handler(), "POST", path, c.body, tokenHeader, c.token)
		if w.Code != c.status || strings.HasSuffix(w.Body.String(), csvEndMark) != c.marked {
			t.Errorf("%+v: status %d, body %q", c, w.Code, w.Body)
		}
		if w := serve(a.Public(), "POST", path, c.body, tokenHeader, c.token); w.Code != 403 {
			t.Errorf("%+v: status %d beside http.admin_listen, want 403", c, w.Code)
		}
	}
}
