package integration

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// wantNoOutage fails if a node's metrics or the log since offset suggest an outage.
func (m *monitored) wantNoOutage(name string, offset int) {
	m.t.Helper()
	s := m.scrape(name)
	s.want(m.t, healthy)
	for series, value := range s {
		for _, sign := range []string{`"error"`, `"fail_open"`, `"fail_closed"`, `"share"`, `"unreachable"`, `"failed"`} {
			if value > 0 && strings.Contains(series, sign) {
				m.t.Errorf("%s is %v", series, value)
			}
		}
	}
	if log := m.log.String()[offset:]; log != "" {
		m.t.Errorf("logged: %s", log)
	}
}

func TestCanceledCallsAreNotAnOutage(t *testing.T) {
	matching := func(name, path string, mode policy.Unreachable) policy.Policy {
		p := apiOf(1000)
		p.Name = name
		p.Match = policy.Match{Path: path}
		p.Key = []string{"global"}
		p.OnUnreachable = mode
		return p
	}
	shadow := matching("shadow", "/shadow", policy.Local)
	slot := oneSlot("slot")
	shadow.Shadow = true
	slot.Match = policy.Match{Path: "/slot"}
	o := withPolicies(matching("local", "/one", policy.Local), matching("open", "/two", policy.Allow), matching("closed", "/two", policy.Deny), shadow, slot)
	runMonitored(t, 1, o, func(t *testing.T, c *monitored) {
		node := c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient}).Node // which forwards everything
		time.Sleep(2 * time.Second)
		c.Delay(5*time.Millisecond, 0)
		named := func(name string) policy.Request { return policy.Request{Policy: name, Key: "k"} }
		joint := policy.Request{Attributes: visitor{path: "/two"}}
		receipt := estimated(t, node, named("local"))
		api := httpapi.New(httpapi.Options{Node: node}).Handler()
		guarded := httpapi.Middleware(node, httpapi.ByHost(), httpapi.WithPolicy("open"))(http.NotFoundHandler())
		request := func(h http.Handler, method, target, body string) func(context.Context) {
			return func(ctx context.Context) {
				r := httptest.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
				r.Header.Set("Content-Type", "application/json")
				h.ServeHTTP(httptest.NewRecorder(), r)
			}
		}
		const checks, settlements = "cancelled_checks_total", `settlements_total{result="cancelled"}`
		logged := len(c.log.String())
		for _, tc := range []struct {
			name, series string
			adds         float64
			call         func(context.Context)
		}{
			{"check on a share", checks, 1, func(ctx context.Context) { _, _ = node.Check(ctx, named("local")) }},
			{"check that fails open", checks, 1, func(ctx context.Context) { _, _ = node.Check(ctx, named("open")) }},
			{"check in shadow", checks, 1, func(ctx context.Context) { _, _ = node.Check(ctx, named("shadow")) }},
			{"two policies", checks, 1, func(ctx context.Context) { _, _ = node.Check(ctx, joint) }},
			{"batch", checks, 3, func(ctx context.Context) { node.CheckAll(ctx, []policy.Request{named("local"), named("open"), joint}) }},
			{"peek", checks, 0, func(ctx context.Context) { _, _ = node.Peek(ctx, "local", "k") }},
			{"reset", checks, 0, func(ctx context.Context) { _, _ = node.Reset(ctx, "open", "k") }},
			{"lease", checks, 1, func(ctx context.Context) { _, _, _ = node.Acquire(ctx, named("slot")) }},
			{"settlement", settlements, 1, func(ctx context.Context) { _, _ = node.Settle(ctx, receipt, 2) }},
			{"HTTP check", checks, 1, request(api, http.MethodPost, "/v1/check", `{"policy":"local","key":"k"}`)},
			{"gateway", checks, 1, request(api, http.MethodGet, "/gateway/one", "")},
			{"middleware", checks, 1, request(guarded, http.MethodGet, "/two", "")},
		} {
			for _, after := range []time.Duration{0, time.Millisecond} { // before the call, and during it
				ctx, cancel := context.WithCancelCause(t.Context())
				if leave := func() { cancel(errors.New("gone")) }; after == 0 {
					leave()
				} else {
					time.AfterFunc(after, leave)
				}
				before := c.scrape("client")[tc.series]
				tc.call(ctx)
				time.Sleep(100 * time.Millisecond)
				if added := c.scrape("client")[tc.series] - before; added != tc.adds {
					t.Errorf("%s, cancelled after %v: %s rose by %v, want %v", tc.name, after, tc.series, added, tc.adds)
				}
			}
		}
		for _, wait := range []func(context.Context){
			func(ctx context.Context) { _, _ = node.Wait(ctx, "local", "k") },
			func(ctx context.Context) { _, _, _ = node.WaitAcquire(ctx, named("slot")) },
		} {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Millisecond, cancel)
			before := c.scrape("client")[checks]
			wait(ctx)
			c.scrape("client").want(t, samples{checks: before + 1})
		}
		c.scrape("client").want(t, samples{"decision_duration_seconds_count": 1}) // that of the receipt
		c.wantNoOutage("client", logged)
		for series, value := range c.scrape("client") {
			if value > 0 && strings.Contains(series, "denied") {
				t.Errorf("%s is %v", series, value)
			}
		}
	})
}

// A wait's deadline can end during a call to the owner, or in the queue.
func TestWaitTimeoutIsNotAnOutage(t *testing.T) {
	slot := oneSlot("slot")
	slot.Limits[0].Count = 2 // so that a share has a slot
	runMonitored(t, 2, withPolicies(slot), func(t *testing.T, c *monitored) {
		c.Delay(10*time.Millisecond, 0)
		node := c.Node("n1")
		r := policy.Request{Policy: "slot", Key: c.keyAt("n2", "slot")}
		for range 2 {
			if g, err := node.Grant(t.Context(), r); err != nil || g.Token == "" {
				t.Fatal(g, err)
			}
		}
		logged := len(c.log.String())
		for i := range 20 {
			var waiters sync.WaitGroup
			for place := range 2 {
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(200-100*place+3*i)*time.Millisecond)
				waiters.Go(func() {
					defer cancel()
					var err error
					if i%2 == 0 {
						_, err = node.Wait(ctx, r.Policy, r.Key)
					} else {
						_, _, err = node.WaitAcquire(ctx, r)
					}
					if !errors.Is(err, context.DeadlineExceeded) {
						t.Errorf("wait %d: %v", i, err)
					}
				})
				time.Sleep(time.Millisecond)
			}
			waiters.Wait()
		}
		c.Delay(0, 0)
		time.Sleep(time.Second)
		c.wantNoOutage("n1", logged)
	})
}

// If a caller leaves between two policies, the first one's hold in a share must not deny others.
func TestCancelledCheckEndsItsHoldInAShare(t *testing.T) {
	testkit.FullOnly(t)
	narrow := apiOf(1) // one forgotten hold uses up narrow
	broad := apiOf(1000)
	narrow.Name = "narrow"
	broad.Name = "broad"
	runMonitored(t, 3, withPolicies(narrow, broad), func(t *testing.T, c *monitored) {
		defer recovery.Require(t, c.Cluster)
		node := c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
		key := "k"
		time.Sleep(2 * time.Second)
		for testkit.Value(node.OwnerOf("narrow", key)) != "n2" || testkit.Value(node.OwnerOf("broad", key)) != "n3" {
			key += "k"
		}
		c.Reject([]string{"client"}, []string{"n2"})
		time.Sleep(5 * time.Second)
		c.Delay(10*time.Millisecond, 0)
		for after := time.Millisecond; ; after += time.Millisecond { // cancel at every step in turn
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(after, cancel)
			if d, _ := node.Check(ctx, policy.Request{Key: key, Attributes: visitor{path: "/"}}); d.Allowed {
				return
			}
			if d, _ := node.Peek(t.Context(), "narrow", key); !d.Allowed || d.Source != limiter.SourceShare {
				t.Fatalf("after a check was cancelled at %v: %+v", after, d.Result)
			}
		}
	})
}
