package httpapi

import (
	"net/http"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/access"
)

// accessCalls are the refusals that all routes have in common. Since they come
// from the route table, a new route cannot be left unguarded.
func accessCalls(t *testing.T) []apiCall {
	t.Helper()
	a := withEveryRoute(t)
	a.SetTokens(access.ShortForms([]string{adminToken}, []string{"check"}))
	h := a.Handler()
	concrete := strings.NewReplacer("{policy}", "api", "{key...}", "k", "{id}", "n2", "{origin}", "redis", "{profile...}", "heap", "*", "x")
	var calls []apiCall
	for _, r := range append(a.Routes(), Route{Method: "GET", Path: "/"}) {
		hasBody := r.Method == http.MethodPost || r.Method == http.MethodPut
		method := strings.Replace(r.Method, AnyMethod, "GET", 1)
		add := func(status int, header ...string) {
			calls = append(calls, apiCall{api: h, method: method, path: concrete.Replace(r.Path), status: status, header: header, refused: hasBody || r.Path == usagePath})
		}
		if r.Path == livePath || r.Path == readyPath {
			add(200)
			continue
		}
		add(401)
		add(401, "Authorization", "Bearer wrong", tokenHeader, "wrong")
		if r.Action.IsAdministration() {
			add(403, tokenHeader, "check")
		}
		if method != "GET" {
			add(403, tokenHeader, adminToken, "Sec-Fetch-Site", "cross-site")
		}
		if hasBody {
			add(415, tokenHeader, adminToken, "Content-Encoding", "gzip")
		}
	}
	return calls
}
