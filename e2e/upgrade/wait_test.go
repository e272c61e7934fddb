package upgrade

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

// The last 20 tokens of this bucket are for the tier high.
const (
	providerRate     = 2000
	providerBurst    = 21
	providerPolicies = `
policies:
  - name: provider
    key: [attr:account]
    on_unreachable: deny
    limits: [{algorithm: token_bucket, rate: 2000/s, burst: 21}]
    tiers:
      by: attr:priority
      sets:
        - {name: high, limits: [{algorithm: token_bucket, rate: 2000/s, burst: 21}]}
        - {name: low, limits: [{algorithm: token_bucket, rate: 2000/s, burst: 1}]}
`
)

// worker is a node or a client of this version.
type worker interface {
	Check(context.Context, policy.Request) (policy.Decision, error)
	WaitCheck(context.Context, policy.Request) (policy.Decision, error)
	Pause(context.Context, policy.Request, time.Duration) (policy.Decision, error)
}

// Callers of this version wait for one bucket, whose owner and relay run different versions.
func TestDeployWaitBesideTheLastRelease(t *testing.T) {
	harness.Deployment(t)
	programs := map[string]string{"old": harness.BuildCommit(t, harness.LastRelease), "new": ""}
	for _, versions := range [][2]string{{"old", "new"}, {"new", "old"}} {
		t.Run(versions[0]+" owner", func(t *testing.T) {
			start := func(name, version, settings string, args ...string) *harness.Node {
				setup := harness.Configured(t, settings+providerPolicies)
				setup.Name = name
				setup.Program = programs[version]
				setup.Args = append(setup.Args, args...)
				n := harness.Start(t, setup)
				n.Await(n.Ready, "be ready")
				return n
			}
			owner := start("owner", versions[0], "")
			relay := start("relay", versions[1], "cluster: {role: client}", "--join", owner.Gossip)
			workers := []worker{embeddedWorker(t, owner), clientWorker(t, owner), clientWorker(t, relay)}

			t.Run("rate", func(t *testing.T) { wantTheRateToHold(t, workers, relay) })
			t.Run("pause", func(t *testing.T) { wantAPauseToHold(t, workers) })
			t.Run("priority", func(t *testing.T) { wantTheReserveToStay(t, workers) })
		})
	}
}

func embeddedWorker(t *testing.T, seed *harness.Node) worker {
	c := testkit.Value(config.Load(config.Source{File: harness.TempFile(t, providerPolicies), Env: []string{}}))
	n, err := murmurate.Start(t.Context(), murmurate.Options{
		Join: []string{seed.Gossip}, Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0", Role: cluster.RoleClient,
		Policies: testkit.Value(c.PolicySet()), Logger: slog.New(slog.DiscardHandler),
	})
	testkit.Must(t, err)
	t.Cleanup(func() { _ = n.Close(context.Background()) })
	testkit.Eventually(t, "the embedded node to be ready", func() bool { return n.Status().Ready })
	return n
}

func clientWorker(t *testing.T, n *harness.Node) worker {
	c := testkit.Value(client.New(client.Options{Addresses: []string{n.HTTP}, FailureMode: client.FailClosed}))
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

func providerCall(account, priority string) policy.Request {
	return policy.Request{Policy: "provider", Attributes: policy.Values{Attrs: map[string]string{"account": account, "priority": priority}}}
}

// keepWaiting has eight callers of each worker wait for r again and again, until stop is called. It returns
// once each worker has been served. served gets the time at which each admitted caller began to wait.
func keepWaiting(t *testing.T, workers []worker, r policy.Request, served func(began time.Time)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	stop = func() {
		cancel()
		callers.Wait()
	}
	t.Cleanup(stop)
	for _, w := range workers {
		var calls atomic.Int64
		for range 8 {
			callers.Go(func() {
				for {
					began := time.Now()
					if _, err := w.WaitCheck(ctx, r); err != nil {
						if ctx.Err() == nil {
							t.Error(err)
						}
						return
					}
					calls.Add(1)
					served(began)
				}
			})
		}
		testkit.Eventually(t, "a worker to be served", func() bool { return calls.Load() > providerBurst })
	}
	return stop
}

func wantTheRateToHold(t *testing.T, workers []worker, relay *harness.Node) {
	began := time.Now()
	var calls atomic.Int64
	stop := keepWaiting(t, workers, providerCall("rate", "high"), func(time.Time) { calls.Add(1) })

	// A caller that only retries is served beside those that wait.
	for range 5 {
		relay.Eventually("admit a caller that retries", func() bool {
			return retryFor(relay, `{"policy":"provider","attributes":{"account":"rate","priority":"high"}}`)
		})
		calls.Add(1)
	}
	stop()
	if most := providerBurst + int64(providerRate*time.Since(began).Seconds()); calls.Load() > most {
		t.Errorf("%d calls were admitted, and the bucket allows %d", calls.Load(), most)
	}
}

// retryFor makes a check, and repeats it once when a denial says so.
func retryFor(n *harness.Node, check string) (admitted bool) {
	status, answer := n.Post("/v1/check", check)
	if wait, denied := answer["retry_after_ms"].(float64); denied && status != http.StatusOK {
		time.Sleep(time.Duration(wait) * time.Millisecond)
		status, _ = n.Post("/v1/check", check)
	}
	return status == http.StatusOK
}

func wantAPauseToHold(t *testing.T, workers []worker) {
	const pause = 500 * time.Millisecond
	r := providerCall("pause", "high")
	type span struct{ known, ends time.Time }
	var paused atomic.Pointer[span]
	var resumed atomic.Bool
	stop := keepWaiting(t, workers, r, func(began time.Time) {
		p := paused.Load()
		switch {
		case p == nil || began.Before(p.known): // it may have been admitted before the pause
		case time.Now().Before(p.ends):
			t.Errorf("a call was admitted %v before the end of the pause", time.Until(p.ends))
		default:
			resumed.Store(true)
		}
	})
	defer stop()

	ends := time.Now().Add(pause)
	testkit.Value(workers[0].Pause(t.Context(), r, pause))
	paused.Store(&span{known: time.Now(), ends: ends})
	for _, w := range workers {
		if _, err := w.WaitCheck(t.Context(), r); err != nil || time.Now().Before(ends) {
			t.Errorf("a new caller returned %v before the end of the pause, with %v", time.Until(ends), err)
		}
	}
	testkit.Eventually(t, "the callers to go on", resumed.Load)
}

func wantTheReserveToStay(t *testing.T, workers []worker) {
	stop := keepWaiting(t, workers, providerCall("priority", "low"), func(time.Time) {})
	defer stop()
	wholeReserve := providerCall("priority", "high")
	wholeReserve.Cost = providerBurst - 1
	wholeReserve.Peek = true
	for range 100 {
		if d := testkit.Value(workers[1].Check(t.Context(), wholeReserve)); !d.Allowed {
			t.Fatalf("callers with a low priority have taken from the reserve: %+v", d.Result)
		}
		time.Sleep(time.Millisecond)
	}
}
