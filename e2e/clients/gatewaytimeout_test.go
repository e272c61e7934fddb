package clients

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

// timedNode records how much time the last check had left.
type timedNode struct {
	*murmurate.Node
	left atomic.Int64
}

func (n *timedNode) Check(ctx context.Context, r policy.Request) (policy.Decision, error) {
	deadline, _ := ctx.Deadline()
	n.left.Store(int64(time.Until(deadline)))
	return n.Node.Check(ctx, r)
}

// Only the recipe decides how long a check may wait, whether or not it names a timeout.
func TestGatewaysChooseTheTimeout(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, g := range harness.Gateways {
		t.Run(g.Name, func(t *testing.T) {
			t.Parallel()
			alone, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true})
			if err != nil {
				t.Fatal(err)
			}
			defer alone.Close(context.WithoutCancel(t.Context()))
			n := &timedNode{Node: alone}
			limiter := httptest.NewUnstartedServer(httpapi.New(httpapi.Options{Node: n}).Public())
			limiter.Config.MaxHeaderBytes = 32 << 10 // as the real one, for the probe of start
			limiter.Start()
			defer limiter.Close()
			app := harness.Application(t, new(atomic.Int64), "")
			for _, c := range []struct {
				recipe      *strings.Replacer
				above, most time.Duration
			}{
				{harness.Unchanged, 15 * time.Millisecond, 850 * time.Millisecond},
				{strings.NewReplacer("/gateway/timeout=1s", "/gateway", "`/gateway/`", "`/gateway`"), -time.Hour, 15 * time.Millisecond},
			} {
				addr := g.Start(t, harness.Find(t, g.Name), app, limiter.Listener.Addr().String(), c.recipe)
				for _, path := range []string{"/a", "/timeout=1s", "/timeout=9s/a", "/gateway/timeout=9s", "/a?timeout=9s", "/timeout=soon"} {
					n.left.Store(int64(time.Hour))
					resp := harness.Request(t, addr, "GET", path, "X-Forwarded-Uri", "/timeout=9s", "X-Murmurate-Timeout", "9s")
					if left := time.Duration(n.left.Load()); resp.StatusCode != http.StatusOK || left <= c.above || left > c.most {
						t.Errorf("%s: status %d with %v left, want 200 with up to %v", path, resp.StatusCode, left, c.most)
					}
				}
			}
		})
	}
}
