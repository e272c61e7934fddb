package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/access"
)

// idleNode is a Node that must not be called.
type idleNode struct{ Node }

func TestTokenCheckAllocatesNothing(t *testing.T) {
	token := strings.Repeat("t", 64)
	passed := false
	a := New(Options{Node: idleNode{}, CheckTokens: []string{token}})
	all := a.callers.Load()
	view := all.view(all.table.Identify(token), false)
	next := view.guarded(Route{Action: access.Check, serve: plain(func(http.ResponseWriter, *http.Request) { passed = true })})
	view.handler = func() http.Handler { return next }
	h := a.Handler()
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodPost, "/v1/check", nil)
	r.Header.Set("Authorization", "Bearer "+token)
	if n := testing.AllocsPerRun(100, func() { h.ServeHTTP(w, r) }); n != 0 || !passed {
		t.Errorf("%v allocations, passed: %v", n, passed)
	}
}
