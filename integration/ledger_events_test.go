package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server/webhook"
	"github.com/murmurate/murmurate/testcluster"
)

const eventPolicies = `
- {name: month, limits: [{algorithm: quota, rate: 100/month, notify_at: [10%]}]}
- {name: first, limits: [{algorithm: fixed_window, rate: 100/d, align: first, durable: true, notify_at: [10%]}]}
- {name: shared, on_unreachable: share, limits: [{algorithm: quota, rate: 100/month, notify_at: [10%]}]}
`

// eventInbox is the webhook receiver of a cluster. The senders have no data directory, so only the
// ledger can take an event through a crash.
type eventInbox struct {
	senders map[string]*webhook.Router

	mu   sync.Mutex
	down bool
	// ids has the IDs of all attempts, and accepted counts the successful ones. Both are by fingerprint.
	ids      map[string]map[string]bool
	accepted map[string]int
	attempts int
	// refusedPath, if set, is one at which no event may arrive.
	refusedPath string
	misrouted   int
}

func newEventInbox() *eventInbox {
	return &eventInbox{senders: map[string]*webhook.Router{}, ids: map[string]map[string]bool{}, accepted: map[string]int{}}
}

func (in *eventInbox) RoundTrip(r *http.Request) (*http.Response, error) {
	var body struct{ Data struct{ Fingerprint string } }
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		return nil, err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	key := body.Data.Fingerprint
	if in.ids[key] == nil {
		in.ids[key] = make(map[string]bool)
	}
	in.ids[key][r.Header.Get("Webhook-Id")] = true
	in.attempts++
	if r.URL.Path == in.refusedPath {
		in.misrouted++
	}
	if in.down {
		return &http.Response{StatusCode: http.StatusInternalServerError, Body: http.NoBody}, nil
	}
	in.accepted[key]++
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func (in *eventInbox) setDown(down bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.down = down
}

func endpointAt(path string) webhook.Endpoint {
	return webhook.Endpoint{URL: "http://127.0.0.1" + path, SigningKey: []byte("twenty-four bytes of key")}
}

func (in *eventInbox) observer(node string) murmurate.Observer {
	s := webhook.NewRouter(webhook.Options{Transport: in, Logger: logTo(io.Discard)}, webhook.Endpoints{Shared: endpointAt("/hooks")})
	s.Start()
	in.senders[node] = s
	return struct {
		*observer
		*webhook.Router
	}{new(observer), s}
}

func (in *eventInbox) kill(c *planCluster, names ...string) {
	ended, cancel := context.WithTimeout(c.t.Context(), 0)
	defer cancel()
	for _, name := range names {
		c.Kill(name)
		in.senders[name].Close(ended)
	}
	time.Sleep(time.Millisecond)
}

// want checks that the events of so many keys were accepted, each under one ID and at most so often.
func (in *eventInbox) want(t *testing.T, keys, most int) {
	t.Helper()
	in.mu.Lock()
	defer in.mu.Unlock()
	wantValue(t, "keys with an event", len(in.accepted), keys)
	for key, times := range in.accepted {
		if times > most || len(in.ids[key]) != 1 {
			t.Errorf("%s: accepted %d times, with the IDs %v", key, times, in.ids[key])
		}
	}
}

func runInbox(t *testing.T, size int, test func(*testing.T, *planCluster, *eventInbox)) {
	in := newEventInbox()
	runPlans(t, size, eventPolicies, func(t *testing.T, c *planCluster) {
		defer func() {
			for _, s := range in.senders {
				s.Close(t.Context())
			}
		}()
		test(t, c, in)
	}, func(o *testcluster.Options) { o.Observer = in.observer })
}

const crossingKeys = 30

// crossThresholds crosses the thresholds of crossingKeys keys within a second, some of them by a settlement.
func crossThresholds(t *testing.T, n *testcluster.Node) {
	var callers sync.WaitGroup
	for i := range crossingKeys {
		r := policy.Request{Policy: []string{"first", "first", "month"}[i%3], Key: fmt.Sprint(i), Cost: 10}
		if i%4 == 0 {
			r.Cost = 1
			r.Receipt = true
		}
		callers.Go(func() {
			d, err := n.Check(t.Context(), r)
			if err == nil && r.Receipt {
				_, err = n.Settle(t.Context(), d.Receipt, 10)
			}
			if err != nil {
				t.Error(err)
			}
		})
		time.Sleep(time.Second / crossingKeys)
	}
	callers.Wait()
}

func TestEventsSurviveCrashes(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		size    int
		victims []string
	}{
		"the receiving node": {3, []string{"n1"}},
		"an owner":           {3, []string{"n2"}},
		"all nodes":          {3, []string{"n1", "n2", "n3"}},
		"a lone node":        {1, []string{"n1"}},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "an owner" && name != "a lone node" {
				testkit.FullOnly(t)
			}
			runInbox(t, row.size, func(t *testing.T, c *planCluster, in *eventInbox) {
				in.setDown(true)
				c.Delay(40*time.Millisecond, 0)
				crossThresholds(t, c.first())
				in.kill(c, row.victims...)
				c.Delay(0, 0)
				in.setDown(false)
				if len(row.victims) == row.size {
					for _, victim := range row.victims {
						c.Restart(victim)
					}
				}
				time.Sleep(15 * time.Second)
				in.want(t, crossingKeys, 1)
			})
		})
	}
}

func TestEventsOfCallsInFlightSurviveTheirOwner(t *testing.T) {
	testkit.FullOnly(t)
	runInbox(t, 3, func(t *testing.T, c *planCluster, in *eventInbox) {
		const keys = 90
		n := c.first()
		c.Delay(10*time.Millisecond, 0)
		var callers sync.WaitGroup
		for i := range keys {
			callers.Go(func() {
				for range 20 {
					_, err := n.Check(t.Context(), policy.Request{Policy: "month", Key: fmt.Sprint(i), Cost: 10, ID: "call"})
					if err == nil {
						return
					}
					time.Sleep(250 * time.Millisecond)
				}
			})
			time.Sleep(500 * time.Microsecond)
		}
		c.PowerOff("n2")
		callers.Wait()
		time.Sleep(10 * time.Second)
		in.want(t, keys, 1)
	})
}

func TestEventsWaitForAReceiverWithoutAFlood(t *testing.T) {
	testkit.FullOnly(t)
	runInbox(t, 3, func(t *testing.T, c *planCluster, in *eventInbox) {
		in.setDown(true)
		crossThresholds(t, c.first())
		time.Sleep(20 * time.Second)
		in.setDown(false)
		time.Sleep(20 * time.Second)
		in.want(t, crossingKeys, 1)
		wantValue(t, "calls of OnThreshold", len(c.takeEvents()), crossingKeys)
		wantValue(t, "attempts, after up to 0, 1, 3, 7, 15 and 31 s", in.attempts, 6*crossingKeys)
	})
}

func TestDeliveredEventsAreNotRepeated(t *testing.T) {
	runInbox(t, 3, func(t *testing.T, c *planCluster, in *eventInbox) {
		crossThresholds(t, c.Start("app", testcluster.NodeOptions{Role: cluster.RoleClient}))
		in.kill(c, "app", "n2")
		time.Sleep(10 * time.Second)
		in.want(t, crossingKeys, 1)
	})
}

func TestEventsFindANodeWithAReceiver(t *testing.T) {
	in := newEventInbox()
	runPlans(t, 1, eventPolicies, func(t *testing.T, c *planCluster) {
		_, err := c.first().AllowN(t.Context(), "month", "crossed without a receiver", 10)
		testkit.Must(t, err)
		in.setDown(true)
		crossThresholds(t, c.Start("app1", testcluster.NodeOptions{Role: cluster.RoleClient}))
		in.kill(c, "app1")
		in.setDown(false)
		time.Sleep(5 * time.Second)
		c.Start("app2", testcluster.NodeOptions{Role: cluster.RoleClient})
		defer in.kill(c, "app2")
		time.Sleep(20 * time.Second)
		in.want(t, crossingKeys, 1)
	}, func(o *testcluster.Options) {
		o.OnThreshold = nil
		o.Observer = func(node string) murmurate.Observer {
			if node == "n1" {
				return nil
			}
			return in.observer(node)
		}
	})
}

func TestEventsOfAShareNeedNoFurtherCheck(t *testing.T) {
	runInbox(t, 3, func(t *testing.T, c *planCluster, in *eventInbox) {
		c.Cut([]string{"n1"}, []string{"n2", "n3"})
		time.Sleep(3 * time.Second)
		for i := range 6 {
			d, _ := c.first().AllowN(t.Context(), "shared", fmt.Sprint(i), 10)
			wantValue(t, "admitted", d.Allowed, true)
			wantValue(t, "source", d.Source, limiter.SourceShare)
		}
		c.Heal()
		time.Sleep(15 * time.Second)
		in.want(t, 6, 1)
	})
}

// During a rollout, only some nodes know that a policy has its own webhook.
func TestStoredEventsWaitForTheirPolicysWebhook(t *testing.T) {
	own := webhook.Endpoints{Shared: endpointAt("/hooks"), Policies: map[string]webhook.Endpoint{"month": endpointAt("/own"), "first": endpointAt("/own")}}
	runInbox(t, 3, func(t *testing.T, c *planCluster, in *eventInbox) {
		in.refusedPath = "/hooks"
		in.senders["n1"].Configure(own)
		in.setDown(true)
		crossThresholds(t, c.first())
		in.kill(c, "n1")
		in.setDown(false)
		time.Sleep(time.Minute)
		in.want(t, 0, 0)

		in.senders["n3"].Configure(own)
		time.Sleep(2 * time.Minute)
		in.want(t, crossingKeys, 1)
		wantValue(t, "events at the shared webhook", in.misrouted, 0)
	})
}
