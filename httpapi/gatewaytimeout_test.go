package httpapi

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// boundNode records the path of a check, and the time that it was given.
type boundNode struct {
	*fakeNode
	path  string
	bound time.Duration
}

func (n *boundNode) Check(ctx context.Context, r policy.Request) (policy.Decision, error) {
	deadline, _ := ctx.Deadline()
	n.path = r.Attributes.Path()
	n.bound = time.Until(deadline)
	return n.fakeNode.Check(ctx, r)
}

func TestGatewayTimeout(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for _, c := range []struct {
		why, target, forwarded string
		path                   string
		bound                  time.Duration
		status                 int
	}{
		{"none", "/gateway", "/a", "/a", 15 * ms, 429},
		{"named", "/gateway/timeout=1s", "/a", "/a", 850 * ms, 429},
		{"shortest", "/gateway/timeout=20ms", "/a", "/a", 17 * ms, 429},
		{"longest", "/gateway/timeout=1m", "/a", "/a", 51 * time.Second, 429},
		{"escaped", "/gateway/timeout%3D1s", "/a", "/a", 850 * ms, 429},
		{"with deny_status", "/gateway/timeout=1s?deny_status=403", "/a", "/a", 850 * ms, 403},
		{"with the client's query", "/gateway/timeout=1s?q=1", "/a?q=1", "/a", 850 * ms, 429},
		{"before the client's path", "/gateway/timeout=1s/a?deny_status=403", "/a?deny_status=403", "/a", 850 * ms, 429},

		{"the client's path is the gateway's", "/gateway/timeout=1s", "/timeout=1s", "/timeout=1s", 850 * ms, 429},
		{"the client's path follows", "/gateway/timeout=1s/timeout=9s", "/timeout=9s", "/timeout=9s", 850 * ms, 429},
		{"the client's path alone", "/gateway/timeout=9s", "", "/timeout=9s", 15 * ms, 429},
		{"the client's longer path alone", "/gateway/timeout=soon/a?deny_status=403", "", "/timeout=soon/a", 15 * ms, 429},
		{"the client's path twice", "/gateway/timeout=9s/%61", "/timeout=9s/%61", "/timeout=9s/%61", 15 * ms, 429},
		{"the client's query", "/gateway?timeout=9s", "/a?timeout=9s", "/a", 15 * ms, 429},
	} {
		t.Run(c.why, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := &boundNode{fakeNode: denied(t, policy.Policy{Name: "api", Limits: bucket("", 5)})}
				w := serve(New(Options{Node: n}).Public(), "GET", c.target, "", "X-Forwarded-Uri", c.forwarded)
				if w.Code != c.status || n.path != c.path || n.bound != c.bound {
					t.Errorf("status %d, path %q, bound %v; want %d, %q, %v", w.Code, n.path, n.bound, c.status, c.path, c.bound)
				}
			})
		})
	}
}

func TestGatewayRefusesABadTimeout(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"", "1", "soon", "0s", "-1s", "19ms", "61s", "1s,2s", "99999999999h", "soon/a"} {
		n := &boundNode{fakeNode: newFake(t)}
		w := serve(New(Options{Node: n}).Public(), "GET", "/gateway/timeout="+value, "", "X-Forwarded-Uri", "/a")
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "from 20ms to 1m, as in /gateway/timeout=1s") || n.path != "" {
			t.Errorf("%q: status %d, checked %q: %s", value, w.Code, n.path, w.Body)
		}
	}
}
