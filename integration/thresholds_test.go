package integration

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server/webhook"
	"github.com/murmurate/murmurate/testcluster"
)

func TestThresholdEventOfASettlement(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"", "attr:user=acme-corporation"} {
		t.Run(key, func(t *testing.T) {
			runPlans(t, 2, billingPolicies, func(t *testing.T, c *planCluster) {
				resetPolicy(t, c.first().Node, "llm") // the counter's subject is no longer the fingerprint
				d := c.check(llmCall("acme-corporation", 0, 0), true)
				decoded := testkit.Value(base64.RawURLEncoding.DecodeString(d.Receipt))
				wantValue(t, "key in the receipt", strings.Contains(string(decoded), "acme-corporation"), key != "")
				wantValue(t, "crossed", fmt.Sprint(c.settle(d, policy.Costs{"input_tokens": 1e9}).Thresholds()), "[50]")
				e := c.wantEvents("budget 50%: 150000000")[0]
				wantValue(t, "event", e, policy.ThresholdEvent{
					ID: e.ID, Time: e.Time, Policy: "llm", Limit: "budget", Threshold: 50, Used: 150_000_000, Count: 249_500_000, Unit: "micro-usd", Currency: "usd",
					PeriodStart: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), PeriodEnd: time.Date(2000, 2, 1, 0, 0, 0, 0, time.UTC),
					Fingerprint: testkit.Value(c.first().Fingerprint("llm", "attr:user=acme-corporation")), Key: key,
				})
			}, func(o *testcluster.Options) { o.ThresholdKeys = key != "" })
		})
	}
}

func TestEventIDDependsOnThePeriodAndNotOnTheNode(t *testing.T) {
	const text = billingPolicies + `- {name: short, limits: [{algorithm: fixed_window, rate: 1/20s, notify_at: [100%]}]}`
	runPlans(t, 3, text, func(t *testing.T, c *planCluster) {
		c.Delay(time.Millisecond, 10*time.Millisecond)
		ids := make(map[string]bool)
		cross := func(r policy.Request, period string) {
			for _, n := range c.Nodes() {
				testkit.Value(resetByName(t.Context(), n, r.Policy, "acme")) // the owner forgets the crossing, as after a failover
				testkit.Must(t, n.CheckAll(t.Context(), []policy.Request{r})[0].Err)
				events := c.takeEvents()
				if len(events) != 1 {
					t.Fatalf("%s: events %+v", r.Policy, events)
				}
				e := events[0]
				ids[e.ID] = true
				wantValue(t, r.Policy, e.PeriodStart.Format(time.RFC3339Nano)+" "+e.PeriodEnd.Format(time.RFC3339Nano), period)
			}
		}
		cross(costing("short", 1), "2000-01-01T00:00:00Z 2000-01-01T00:00:20Z")
		time.Sleep(20 * time.Second)
		cross(costing("short", 1), "2000-01-01T00:00:20Z 2000-01-01T00:00:40Z")
		cross(costing("weekly", 10), "1999-12-28T09:00:00Z 2000-01-04T09:00:00Z")
		cross(includedCall("31", 100_000), "1999-12-31T00:00:00Z 2000-01-31T00:00:00Z")
		cross(costing("credits", 4000), "0001-01-01T00:00:00Z 0001-01-01T00:00:00Z")
		wantValue(t, "IDs", len(ids), 5)
	})
}

func TestEachThresholdGivesOneEventUnderLoad(t *testing.T) {
	t.Parallel()
	const text = `
- {name: hard, key: ["attr:user"], limits: [{algorithm: quota, rate: 400/month, notify_at: [10%, 25%, 50%, 80%, 100%]}]}
- {name: soft, key: ["attr:user"], limits: [{algorithm: fixed_window, rate: 100/d, soft: true, notify_at: [50%, 100%, 200%]}]}
`
	for seed := range testkit.Pick[uint64](t, 1, 8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			runPlans(t, 3, text, func(t *testing.T, c *planCluster) {
				c.Delay(time.Millisecond, 2*time.Millisecond)
				var callers sync.WaitGroup
				for i := range 18 {
					n := c.Nodes()[i%3]
					random := rand.New(rand.NewPCG(seed, uint64(i)))
					callers.Go(func() {
						for range 30 {
							estimateAndSettle(t.Context(), n, random)
						}
					})
				}
				callers.Wait()
				time.Sleep(2 * time.Second)
				ids := make(map[string]bool)
				crossings := make(map[string]bool)
				events := c.takeEvents()
				for _, e := range events {
					ids[e.ID] = true
					crossings[fmt.Sprint(e.Policy, e.Fingerprint, " ", e.Threshold)] = true
				}
				if want := 4 * 8; len(events) != want || len(ids) != want || len(crossings) != want {
					t.Errorf("%d events with %d IDs for %d crossings, want %d: %v", len(events), len(ids), len(crossings), want, crossings)
				}
			})
		})
	}
}

// estimateAndSettle makes a call for one of four users. A third of the callers leave early.
func estimateAndSettle(ctx context.Context, n *testcluster.Node, random *rand.Rand) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if random.IntN(3) == 0 {
		defer time.AfterFunc(time.Duration(random.IntN(20))*time.Millisecond, cancel).Stop()
	}
	d, _ := n.Check(ctx, policy.Request{
		Policy: []string{"", "hard", "soft"}[random.IntN(3)], Cost: 20, Receipt: true,
		Attributes: policy.Values{Attrs: map[string]string{"user": fmt.Sprint(random.IntN(4))}},
	})
	if d.Allowed {
		_, _ = n.Settle(ctx, d.Receipt, random.Int64N(3)*15)
	}
}

func TestCrossingIsReportedAfterItsCallerHasLeft(t *testing.T) {
	runPlans(t, 3, billingPolicies, func(t *testing.T, c *planCluster) {
		_, n := c.stranger("included", "attr:user=acme")
		r := includedCall("1", 1)
		r.Receipt = true
		receipt := c.check(r, true).Receipt
		c.Delay(10*time.Millisecond, 0)
		leaving := func() context.Context {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(5*time.Millisecond, cancel)
			return ctx
		}
		_, err := n.Check(leaving(), includedCall("1", 100_000))
		wantValue(t, "the check failed", err != nil, true)
		time.Sleep(2 * time.Second)
		c.wantEvents("included 100%: 100001")
		_, err = n.Settle(leaving(), receipt, 200_000)
		wantValue(t, "the settlement failed", err != nil, true)
		time.Sleep(2 * time.Second)
		c.wantEvents("included 200%: 200000")
	})
}

func TestSlowCallbackDelaysNoCheck(t *testing.T) {
	var log testkit.Log
	var calls int
	var resume chan struct{}
	const text = ` [{name: p, limits: [{algorithm: fixed_window, rate: 1/d, notify_at: [1%, 2%, 3%, 4%, 5%, 6%, 7%, 8%]}]}]`
	runPlans(t, 1, text, func(t *testing.T, c *planCluster) {
		resume = make(chan struct{}) // in the bubble
		for i := range 2600 {
			c.check(of("p", fmt.Sprint(i)), true)
			if i == 0 {
				time.Sleep(time.Millisecond) // the callback takes the first event
			}
		}
		time.AfterFunc(5*time.Second, func() { close(resume) })
		c.Stop("n1")
		wantValue(t, "calls before Close returned", calls, 20_001)
		wantValue(t, "warnings", len(log.Lines("OnThreshold is too slow")), 1)
	}, func(o *testcluster.Options) {
		o.Logger = log.Logger()
		o.OnThreshold = func(policy.ThresholdEvent) {
			<-resume
			calls++
		}
	})
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestFailingWebhookDelaysNoCheckAndGetsTheEventLater(t *testing.T) {
	var received testkit.Log
	var senders []*webhook.Router
	endpoint := webhook.Endpoint{URL: "http://127.0.0.1/hooks", SigningKey: []byte("twenty-four bytes of key")}
	// The receiver of each node has its own fault for the first 20 s.
	receiver := func(node string, recovers time.Time) roundTripper {
		return func(r *http.Request) (*http.Response, error) {
			switch {
			case time.Now().After(recovers):
				err := testkit.Value(standardwebhooks.NewWebhookRaw(endpoint.SigningKey)).Verify(testkit.Value(io.ReadAll(r.Body)), r.Header)
				fmt.Fprintln(&received, r.Header.Get("Webhook-Id"), "verified:", err == nil)
				return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
			case node == "n1":
				return &http.Response{StatusCode: http.StatusBadGateway, Body: http.NoBody}, nil
			case node == "n2":
				<-r.Context().Done()
			}
			return nil, errors.New("connection refused")
		}
	}
	runPlans(t, 3, billingPolicies, func(t *testing.T, c *planCluster) {
		for _, s := range senders {
			s.Start()
			defer s.Close(t.Context())
		}
		for i := range 60 {
			n := c.Nodes()[i%3]
			key := fmt.Sprint(i)
			began := time.Now()
			d := testkit.Value(n.AllowN(t.Context(), "credits", key, 4000))
			if took := time.Since(began); took > 10*time.Millisecond || !slices.Equal(d.Limits[0].Thresholds(), []int{80}) {
				t.Fatalf("after %v of virtual time: %+v", took, d)
			}
		}
		events := c.takeEvents()
		wantValue(t, "received early", received.String(), "")
		time.Sleep(time.Minute)
		wantValue(t, "events", len(events), 60)
		for _, e := range events {
			wantValue(t, e.ID, len(received.Lines(e.ID, "verified: true")), 1)
		}
	}, func(o *testcluster.Options) {
		o.Observer = func(node string) murmurate.Observer {
			s := webhook.NewRouter(webhook.Options{Transport: receiver(node, time.Now().Add(20*time.Second)), Logger: logTo(io.Discard)}, webhook.Endpoints{Shared: endpoint})
			senders = append(senders, s)
			return struct {
				*observer
				*webhook.Router
			}{new(observer), s}
		}
	})
}
