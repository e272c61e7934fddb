package client_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestHeadersShowAllowanceAndCreditsAsOneLimit(t *testing.T) {
	t.Parallel()
	credits := limiter.Limit{Name: "credits", Algorithm: limiter.Quota, Count: 2, Period: limiter.MaxPeriod, Align: limiter.AlignFirst, Durable: true}
	allowance := credits
	allowance.Name = "allowance"
	allowance.SpillTo = "credits"
	plan := policy.Policy{Name: "plan", Key: []string{"header:X-User"}, Limits: []limiter.Limit{credits, allowance}}
	node := testnode.Start(t, murmurate.Options{Name: "n1", DataDir: t.TempDir(), Policies: newSet(t, plan)})
	remote := connect(t, client.Options{}, serve(t, httpapi.New(httpapi.Options{Node: node}).Handler()))

	for name, checker := range map[string]httpapi.Checker{"node": node, "client": remote} {
		// The inner middleware must neither charge again, nor deny because of a debt of credits.
		limit := httpapi.Middleware(checker, httpapi.ByHeader("X-User"))
		handler := limit(limit(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
		want := func(user string, status, remaining int) {
			t.Helper()
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, requestWith("/", "X-User", user))
			header := w.Header().Get("RateLimit")
			if w.Code != status || !strings.HasPrefix(header, fmt.Sprintf(`"allowance";r=%d;`, remaining)) || strings.Contains(header, "credits") {
				t.Errorf("%s: got %d with %v, want %d with %d remaining", user, w.Code, w.Header(), status, remaining)
			}
		}
		for remaining := 3; remaining >= 0; remaining-- {
			want(name, http.StatusOK, remaining)
		}
		want(name, http.StatusForbidden, 0)

		debtor := policy.Target{Policy: "plan", Key: name + "-debtor"}
		testkit.Value(node.Adjust(t.Context(), policy.Adjustment{Target: debtor, Costs: policy.Costs{"credits": 5}}))
		want(debtor.Key, http.StatusOK, 1)
	}
}
