package integration

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// A repeat gets the same lease and receipt at any node, although the limits are used up.
func TestRepeatWithID(t *testing.T) {
	t.Parallel()
	slot := limiter.Limit{Name: "slot", Algorithm: limiter.Concurrency, Count: 1, Period: time.Hour}
	units := limiter.Limit{Name: "units", Algorithm: limiter.SlidingLog, Count: 3, Period: time.Hour}
	for name, fault := range map[string]func(*testcluster.Cluster, string){
		"healthy": func(*testcluster.Cluster, string) {}, "failover": (*testcluster.Cluster).Kill, "handoff": (*testcluster.Cluster).Stop,
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
				n1 := c.Node("n1").Node
				n3 := c.Node("n3").Node
				var repeats []func()
				for _, r := range []policy.Request{{Policy: "api"}, {Attributes: visitor{}}} {
					r.Key = keyOf(t, n1, "api", "n2")
					r.ID = "job-1"
					r.Cost = 3
					r.Receipt = true
					if r.Policy == "" {
						r.Key += "/both"
					}
					first, err := n1.Grant(t.Context(), r)
					if err != nil || !first.Decision.Allowed || first.Decision.Repeated {
						t.Fatalf("first call: %+v, %v", first, err)
					}
					repeats = append(repeats, func() {
						again, err := n3.Grant(t.Context(), r)
						if err != nil || !again.Decision.Repeated || again.Token != first.Token || again.Decision.Receipt != first.Decision.Receipt {
							t.Fatalf("repeat: %+v, %v\nfirst: %+v", again, err, first)
						}
						other := r
						other.Cost = 2
						if _, err := n3.Grant(t.Context(), other); !errors.Is(err, policy.ErrInput) {
							t.Errorf("another cost: %v", err)
						}
						if _, err := n3.Settle(t.Context(), again.Decision.Receipt, 0); err != nil {
							t.Fatal(err)
						}
						if released, err := n3.Release(t.Context(), again.Token); !released {
							t.Fatalf("not released: %v", err)
						}
						if late, err := n1.Grant(t.Context(), r); !late.Decision.Repeated {
							t.Errorf("repeat after the release: %+v, %v", late, err)
						}
						other.ID = "job-2"
						other.Cost = 3
						if next, err := n1.Grant(t.Context(), other); !next.Decision.Allowed || next.Decision.Repeated {
							t.Errorf("the slot and the units are not free: %+v, %v", next, err)
						}
					})
				}
				time.Sleep(time.Second)
				fault(c, "n2")
				time.Sleep(2 * time.Second)
				for _, repeat := range repeats {
					repeat()
				}
			}, policy.Policy{Name: "api", Limits: []limiter.Limit{slot, units}}, policy.Policy{Name: "other", Limits: []limiter.Limit{units}})
		})
	}
}

// jobsWithID has 60 units a day and 6 slots.
func jobsWithID() policy.Policy {
	return policy.Policy{Name: "jobs", OnUnreachable: policy.Local, Limits: []limiter.Limit{
		{Name: "units", Algorithm: limiter.SlidingLog, Count: 60, Period: 24 * time.Hour},
		{Name: "slot", Algorithm: limiter.Concurrency, Count: 6, Period: time.Hour},
	}}
}

// postJSON sends a request to the HTTP API of n.
func postJSON(ctx context.Context, n *murmurate.Node, path, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	httpapi.New(httpapi.Options{Node: n}).Handler().ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodPost, path, strings.NewReader(body)))
	return w
}

// wantCounted requires that the owner of a key counts these units, one number for each limit.
func wantCounted(t *testing.T, n *murmurate.Node, policyName, key string, want ...int64) {
	t.Helper()
	d, err := n.Peek(t.Context(), policyName, key)
	if err != nil || !d.Source.Whole() {
		t.Fatalf("peek at %s: %+v, %v", key, d, err)
	}
	for i, units := range want {
		if l := d.Limits[i]; l.Limit-l.Remaining != units {
			t.Errorf("%s has used %d of limit %q, want %d", key, l.Limit-l.Remaining, l.Name, units)
		}
	}
}

func TestAcquireWithIDIsUndoneIfTheClientLeaves(t *testing.T) {
	t.Parallel()
	test := func(t *testing.T, n *murmurate.Node, key string) {
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		acquire := func(ctx context.Context, id string, want int64) {
			t.Helper()
			postJSON(ctx, n, "/v1/acquire", fmt.Sprintf(`{"policy":"jobs","key":%q,"id":%q}`, key, id))
			time.Sleep(time.Second)
			wantCounted(t, n, "jobs", key, want, want)
		}
		acquire(gone, "a", 0)
		acquire(t.Context(), "a", 1) // the ID was forgotten
		acquire(gone, "a", 1)        // an abandoned repeat leaves the holder alone
		// The retry arrives before the refund is sent.
		postJSON(gone, n, "/v1/acquire", fmt.Sprintf(`{"policy":"jobs","key":%q,"id":"b"}`, key))
		acquire(t.Context(), "b", 2)
	}
	t.Run("alone", func(t *testing.T) {
		testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) { test(t, n, "k") }, jobsWithID())
	})
	t.Run("alone with a disk", func(t *testing.T) {
		durable := jobsWithID()
		durable.Limits[0] = sharedPlan().Limits[0]
		set, err := policy.NewSet(durable)
		if err != nil {
			t.Fatal(err)
		}
		n, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true, Policies: set, DataDir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = n.Close(t.Context()) }()
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		if g, err := n.Grant(gone, policy.Request{Policy: "jobs", Key: "k", ID: "a"}); g.Token != "" || !errors.Is(err, context.Canceled) {
			t.Fatalf("got %+v, %v", g, err)
		}
		for end := time.Now().Add(30 * time.Second); n.Status().PendingUsage > 0 && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		wantCounted(t, n, "jobs", "k", 0, 0)
	})
	t.Run("cluster", func(t *testing.T) {
		testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
			n := c.Node("n1").Node
			test(t, n, keyOf(t, n, "jobs", "n1"))
			test(t, n, keyOf(t, n, "jobs", "n2"))
		}, jobsWithID())
	})
}

func TestBadIDOverHTTP(t *testing.T) {
	t.Parallel()
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		for _, route := range []struct {
			path, body string
			refusal    int
		}{
			{"/v1/check", `{"policy":"api","key":"check",%s}`, http.StatusBadRequest},
			{"/v1/check/batch", `{"checks":[{"policy":"api","key":"batch",%s}]}`, http.StatusOK}, // the item has the error
			{"/v1/acquire", `{"policy":"jobs","key":"acquire",%s}`, http.StatusBadRequest},
		} {
			longest := strings.Repeat("é", policy.MaxIDBytes/2)
			for _, step := range []struct {
				fields, want string
				refused      bool
			}{
				{`"id":""`, "must not be empty", true},
				{`"id":7`, "string", true},
				{`"id":"x` + longest + `"`, "at most 128 bytes, got 129", true},
				{`"id":"` + longest + `"`, `"allowed":true`, false},
				{`"id":"` + longest + `"`, `"repeated":true`, false},
				{`"id":"` + longest + `","cost":2`, "another cost", true},
			} {
				w := postJSON(t.Context(), n, route.path, fmt.Sprintf(route.body, step.fields))
				status := http.StatusOK
				if step.refused {
					status = route.refusal
				}
				body := w.Body.String()
				if w.Code != status || !strings.Contains(body, step.want) || strings.Contains(body, `id"`) != step.refused {
					t.Errorf("%s with %.12s: got %d %s, want %d and %q", route.path, step.fields, w.Code, body, status, step.want)
				}
			}
		}
		wantCounted(t, n, "api", "check", 1)
		wantCounted(t, n, "api", "batch", 1)
		wantCounted(t, n, "jobs", "acquire", 1, 1)
	}, jobsWithID(), policy.Policy{Name: "api", Limits: jobsWithID().Limits[:1]})
}

// checkWithID makes a check, and requires that it is admitted and that another cost is refused.
func checkWithID(t *testing.T, n *murmurate.Node, r policy.Request, byShare, repeated bool) {
	t.Helper()
	if d, err := n.Check(t.Context(), r); !d.Allowed || d.Repeated != repeated || (d.Source == limiter.SourceShare) != byShare {
		t.Errorf("%s of %s: got %+v, %v; want by a share %v, repeated %v", r.ID, r.Policy, d, err, byShare, repeated)
	}
	r.Cost = 2
	if d, err := n.Check(t.Context(), r); d.Allowed || !errors.Is(err, policy.ErrInput) {
		t.Errorf("%s of %s with another cost: %+v, %v", r.ID, r.Policy, d, err)
	}
}

func TestRepeatOnADurableLimit(t *testing.T) {
	runShared(t, 3, func(c shareTrial) {
		n1 := c.Node("n1").Node
		n3 := c.Node("n3").Node
		r := policy.Request{Policy: "plan", Key: keyOf(c.t, n1, "plan", "n2"), ID: "a"}
		checkWithID(c.t, n1, r, false, false)
		checkWithID(c.t, n3, r, false, true)
		c.Kill("n2")
		time.Sleep(3 * time.Second)
		checkWithID(c.t, n3, r, false, true)
		wantCounted(c.t, n1, "plan", r.Key, 1)
	})
}

// A share admits two calls. "early" is repeated at the owner during the split, and "late" after it.
func TestRepeatOfACallAdmittedByAShare(t *testing.T) {
	runShared(t, 3, func(c shareTrial) {
		t := c.t
		n1 := c.Node("n1").Node
		n2 := c.Node("n2").Node
		rate := policy.Request{Policy: "api", Key: keyOf(t, n1, "api", "n2")}
		quota := policy.Request{Policy: "plan", Key: keyOf(t, n1, "plan", "n2")}
		job := policy.Request{Policy: "jobs", Key: keyOf(t, n1, "jobs", "n2")}
		call := func(n *murmurate.Node, id string, repeated bool) policy.Grant {
			t.Helper()
			rate.ID = id
			quota.ID = id
			job.ID = id
			checkWithID(t, n, rate, n == n1, repeated)
			checkWithID(t, n, quota, n == n1, repeated)
			g, err := n.Grant(t.Context(), job)
			if !g.Decision.Allowed || g.Decision.Repeated != repeated {
				t.Fatalf("acquire %s: %+v, %v", id, g, err)
			}
			return g
		}
		c.Cut([]string{"n1"}, []string{"n2", "n3"})
		time.Sleep(time.Second)
		call(n1, "early", false)
		call(n1, "late", false)
		call(n1, "late", true)
		if released, err := n2.Release(t.Context(), call(n2, "early", false).Token); !released {
			t.Fatalf("not released: %v", err)
		}
		c.Heal()
		c.Await(time.Minute, "pending usage to be charged", func() bool { return c.Agree() && c.Connected() && n1.Status().PendingUsage == 0 })
		time.Sleep(3 * time.Second)
		call(n2, "late", true)
		wantCounted(t, n2, "api", rate.Key, 2)
		wantCounted(t, n2, "plan", quota.Key, 2)
		wantCounted(t, n2, "jobs", job.Key, 2, 1)
	}, sharedPlan(), jobsWithID(), policy.Policy{Name: "api", OnUnreachable: policy.Local, Limits: jobsWithID().Limits[:1]})
}
