package httpapi

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"
)

func TestCheckTokens(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		path   string
		header []string
		want   int
	}{
		{"/v1/check", nil, 401},
		{"/v1/check", []string{"Authorization", "Bearer check"}, 200},
		{"/v1/check", []string{"Authorization", "Bearer admin"}, 200},
		{"/v1/check", []string{"Authorization", "Bearer client", tokenHeader, "check"}, 200},
		{"/v1/check?explain=1", []string{tokenHeader, "check"}, 403},
		{"/livez/../v1/check", nil, 401},
		{"/%67ateway", nil, 401},
		{"/gateway", []string{"Authorization", "Bearer check"}, 401},
		{"/gateway", []string{"Authorization", "Bearer client", tokenHeader, "check"}, 200},
		{"/gateway/livez", nil, 401},
		{"/gateway/x", []string{tokenHeader, "admin"}, 200},
		{"/gateway?deny_status=403", nil, 401},
	} {
		node := newFake(t, api())
		a := New(Options{Node: node, Tokens: []string{"admin"}, CheckTokens: []string{"", "check"}})
		for _, h := range []http.Handler{a.Handler(), a.Public()} {
			w := serve(h, "POST", c.path, `{"policy":"api","key":"a"}`, c.header...)
			if w.Code != c.want || (len(node.asked) > 0) != (c.want == 200) {
				t.Errorf("%s %q: status %d after %d checks, want %d", c.path, c.header, w.Code, len(node.asked), c.want)
			}
		}
	}
}

func TestCheckTokensCloseOpenAdministration(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	h := New(Options{Node: newFake(t, api()), OpenAdmin: true, CheckTokens: []string{"s3cret"}, Logger: slog.New(slog.NewTextHandler(&log, nil))}).Handler()
	wantProblem(t, serve(h, "DELETE", "/v1/keys/api/alice", "", tokenHeader, "s3cret"), 403, "", "set http.auth_tokens")
	wantProblem(t, serve(h, "DELETE", "/v1/keys/api/alice", ""), 401, "", "http.auth_tokens")
	if got := log.String(); strings.Count(got, "access denied") != 1 || strings.Contains(got, "s3cret") || strings.Contains(got, "alice") {
		t.Errorf("want one line without the token and the key, got %s", got)
	}
}

func TestInlineLimitsOff(t *testing.T) {
	t.Parallel()
	const inline = `{"key":"a","limit":{"algorithm":"concurrency","count":1}}`
	node := newFake(t, api())
	h := New(Options{Node: node, NoInlineLimits: true}).Handler()
	for _, path := range []string{"/v1/check", "/v1/acquire"} {
		wantProblem(t, serve(h, "POST", path, inline), 400, "limit", "http.inline_limits")
	}
	w := serve(h, "POST", "/v1/check/batch", `{"checks":[`+inline+`,{"policy":"api","key":"a"}]}`)
	if !strings.Contains(w.Body.String(), `"field":"checks[0].limit"`) || len(node.asked) != 1 || node.asked[0].Limit != nil {
		t.Errorf("asked %+v, answered %s", node.asked, w.Body)
	}
}
