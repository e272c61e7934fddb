package server

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestInlineQuotaMustAcceptMemory(t *testing.T) {
	t.Parallel()
	s, _ := startLogged(t, "policies: [{name: api, "+hundredAnHour+"}]")
	for field, want := range map[string]int{``: http.StatusBadRequest, `, "durable": true`: http.StatusBadRequest, `, "durable": false`: http.StatusOK} {
		w := postJSON(s, "/v1/check", `{"key": "k", "limit": {"algorithm": "quota", "rate": "10/month"`+field+`}}`)
		if w.Code != want || (want != http.StatusOK && !strings.Contains(w.Body.String(), "limit.durable")) {
			t.Errorf("with %q: %d %s", field, w.Code, w.Body)
		}
	}

	server := httptest.NewServer(s.Handler())
	defer server.Close()
	remote := testkit.Value(client.New(client.Options{Addresses: []string{server.URL}}))
	defer remote.Close(t.Context())
	quota := limiter.Limit{Algorithm: limiter.Quota, Count: 10, Period: time.Hour}
	if _, err := remote.Take(t.Context(), "k", quota); !errors.Is(err, policy.ErrInput) {
		t.Errorf("the Go client: %v", err)
	}
	quota.InMemory = true
	if d, err := remote.Take(t.Context(), "k", quota); err != nil || !d.Allowed {
		t.Errorf("the Go client with InMemory: %+v, %v", d, err)
	}
}
