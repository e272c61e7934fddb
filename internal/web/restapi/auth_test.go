package restapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// idleNode is a Node that must not be called.
type idleNode struct{ Node }

func TestTokenCheckAllocatesNothing(t *testing.T) {
	token := strings.Repeat("t", 64)
	passed := false
	a := New(Options{Node: idleNode{}, CheckTokens: []string{token}})
	h := a.gatewayFirst(a.requireCaller(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { passed = true })))
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodPost, "/v1/check", nil)
	r.Header.Set("Authorization", "Bearer "+token)
	if n := testing.AllocsPerRun(100, func() { h.ServeHTTP(w, r) }); n != 0 || !passed {
		t.Errorf("%v allocations, passed: %v", n, passed)
	}
}
