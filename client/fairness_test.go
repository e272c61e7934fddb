package client_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// worker is a client or an embedded node.
type worker interface {
	httpapi.Waiter
	Check(ctx context.Context, r policy.Request) (policy.Decision, error)
	Pause(ctx context.Context, r policy.Request, d time.Duration) (policy.Decision, error)
	WaitCheck(ctx context.Context, r policy.Request) (policy.Decision, error)
}

// sharing describes workers that call a provider as often as its bucket lets them.
type sharing struct {
	bucket limiter.Limit
	// workers is their number. The second is step further from the bucket's owner than the first, and so on.
	workers int
	step    time.Duration
	jitter  time.Duration
	// callers is the number of goroutines in each worker. Nil: one.
	callers []int
	// work is how long a call to the provider takes.
	work time.Duration
	// call waits for one turn. Nil: Wait does.
	call func(ctx context.Context, w worker, bucket limiter.Limit) error
	// slots, if not 0, adds a concurrency limit.
	slots int64
}

var (
	leakyBucket = limiter.PerSecond(10).WithAlgorithm(limiter.LeakyBucket)
	tokenBucket = limiter.PerSecond(10)
)

func waitInline(ctx context.Context, w worker, bucket limiter.Limit) error {
	bucket.Name = "inline-provider"
	_, err := w.WaitCheck(ctx, policy.Request{Limit: &bucket, Key: "account"})
	return err
}

func waitByName(ctx context.Context, w worker, _ limiter.Limit) error {
	_, err := w.Wait(ctx, "provider", "account")
	return err
}

func sendByTransport(ctx context.Context, w worker, _ limiter.Limit) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://provider.example/", nil)
	if err != nil {
		return err
	}
	transport := &httpapi.Transport{Node: w, Policy: "provider", Base: noContent{}}
	_, err = transport.RoundTrip(r)
	return err
}

type noContent struct{}

func (noContent) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

func (s sharing) policy() policy.Policy {
	p := policy.Policy{Name: "provider", Limits: []limiter.Limit{s.bucket}}
	if s.slots > 0 {
		p.Limits[0].Name = "rate"
		p.Limits = append(p.Limits, limiter.Limit{Name: "slots", Algorithm: limiter.Concurrency, Count: s.slots, Period: time.Minute})
	}
	return p
}

// clients returns the workers as clients of one node, on a simulated network.
func (s sharing) clients(t testing.TB) (workers []worker) {
	network := memnet.New(1)
	network.Delay(0, s.jitter)
	listener, err := network.Host(netip.MustParseAddr("127.0.0.1")).Listen(7380)
	testkit.Must(t, err)
	_, handler := startAPI(t, s.policy())
	server := &http.Server{Handler: handler}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })

	for i := range s.workers {
		host := network.Host(netip.AddrFrom4([4]byte{127, 0, 1, byte(i)}))
		host.Slow(time.Duration(i) * s.step)
		o := client.Options{Addresses: []string{"127.0.0.1:7380"}, Token: checkToken, Timeout: time.Minute, Logger: slog.New(slog.DiscardHandler)}
		c, err := client.NewDialing(o, host.DialContext)
		testkit.Must(t, err)
		t.Cleanup(func() { c.Close(context.Background()) })
		workers = append(workers, c)
	}
	return workers
}

// nodes returns the workers as embedded nodes, of which the first owns the bucket.
func (s sharing) nodes(t testing.TB) []worker {
	c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{s.policy()}})
	workers := []worker{c.Start("owner", testcluster.NodeOptions{})}
	for i := 1; i < s.workers; i++ {
		workers = append(workers, c.Start(fmt.Sprint("n", i), testcluster.NodeOptions{Role: cluster.RoleClient}))
	}
	c.Await(time.Minute, "the cluster to form", func() bool { return c.Agree() && c.Connected() })
	c.Delay(0, s.jitter)
	for i := 1; i < s.workers; i++ {
		c.Slow(fmt.Sprint("n", i), time.Duration(i)*s.step)
	}
	return workers
}

// providerLog is what the provider saw.
type providerLog struct {
	times    []time.Duration // in order
	byWorker []int
}

// run has the workers call the provider for the given time.
func (s sharing) run(t testing.TB, workers []worker, length time.Duration) providerLog {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	time.AfterFunc(length, cancel)
	call := s.call
	if call == nil {
		call = waitByName
	}
	begin := time.Now()
	seen := providerLog{byWorker: make([]int, len(workers))}
	var mu sync.Mutex
	var running sync.WaitGroup
	work := func(i int, w worker) {
		for {
			err := call(ctx, w, s.bucket)
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				t.Errorf("worker %d: %v", i, err)
				return
			}
			mu.Lock()
			seen.times = append(seen.times, time.Since(begin))
			seen.byWorker[i]++
			mu.Unlock()
			time.Sleep(s.work)
		}
	}
	for i, w := range workers {
		callers := 1
		if s.callers != nil {
			callers = s.callers[i]
		}
		for range callers {
			running.Go(func() { work(i, w) })
		}
	}
	running.Wait()
	return seen
}

// burst returns how many calls the provider may see at once.
func (s sharing) burst() int {
	if s.bucket.Algorithm == limiter.LeakyBucket {
		return 1
	}
	return int(s.bucket.Capacity())
}

// used returns the part of the permitted calls that were made.
func (s sharing) used(seen providerLog, length time.Duration) float64 {
	return float64(len(seen.times)) / (float64(s.burst()-1) + float64(s.bucket.Count)*length.Seconds())
}

// smallestShare returns the calls of the worker with the fewest, as a part of an equal share.
func (l providerLog) smallestShare() float64 {
	return float64(slices.Min(l.byWorker)*len(l.byWorker)) / float64(len(l.times))
}

// checkNoExcess fails if any run of calls is faster than the bucket permits. A worker learns of its
// admission late, by as much as its distance, and that can bring its call closer to the next one.
func (s sharing) checkNoExcess(t testing.TB, seen providerLog) {
	late := time.Duration(s.workers-1)*s.step + s.jitter
	if s.slots > 0 { // the call is noted after the release of its slot
		late *= 3
	}
	for i, first := range seen.times {
		for j := i + s.burst(); j < len(seen.times); j++ {
			needed := time.Duration(j-i+1-s.burst()) * time.Second / time.Duration(s.bucket.Count)
			if took := seen.times[j] - first; took+late < needed {
				t.Fatalf("the provider saw %d calls in %v", j-i+1, took)
			}
		}
	}
}

func TestWorkersShareABucket(t *testing.T) {
	t.Parallel()
	const ms, length = time.Millisecond, 10 * time.Second
	for name, s := range map[string]sharing{
		"two":               {bucket: leakyBucket, workers: 2, step: 2 * ms},
		"two, far apart":    {bucket: leakyBucket, workers: 2, step: 20 * ms},
		"leaky":             {bucket: leakyBucket, workers: 10, step: 2 * ms},
		"leaky with queue":  {bucket: leakyBucket.WithBurst(3), workers: 10, step: 2 * ms},
		"token":             {bucket: tokenBucket, workers: 10, step: 2 * ms},
		"one token":         {bucket: tokenBucket.WithBurst(1), workers: 10, step: 2 * ms},
		"jitter":            {bucket: leakyBucket, workers: 10, step: 2 * ms, jitter: ms},
		"work of two turns": {bucket: tokenBucket, workers: 10, step: ms, work: 200 * ms},
		"inline":            {bucket: tokenBucket, workers: 10, step: 2 * ms, call: waitInline},
		"transport":         {bucket: leakyBucket, workers: 10, step: 2 * ms, call: sendByTransport},
		"transport, slots":  {bucket: leakyBucket, workers: 10, step: ms, call: sendByTransport, slots: 5},
	} {
		for kind, start := range map[string]func(testing.TB) []worker{"clients": s.clients, "nodes": s.nodes} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				if quick := kind == "clients" || name == "two" || name == "leaky" || name == "token"; !quick {
					testkit.FullOnly(t)
				}
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					seen := s.run(t, start(t), length)
					t.Logf("calls: %v, %.0f%% of the rate", seen.byWorker, 100*s.used(seen, length))
					want := 0.5
					if s.workers == 2 {
						want = 2.0 / 3
					}
					if got := seen.smallestShare(); got < want {
						t.Errorf("a worker got %.2f of an equal part", got)
					}
					if got := s.used(seen, length); got < 0.85 {
						t.Errorf("the workers used %.2f of the rate", got)
					}
					s.checkNoExcess(t, seen)
				})
			})
		}
	}
}

// Looking for other waiters costs a lone worker little, and its distance costs nothing.
func TestALoneWorkerGetsTheRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := sharing{bucket: leakyBucket, workers: 2, step: 10 * time.Millisecond}
		seen := s.run(t, s.clients(t)[1:], 10*time.Second)
		if len(seen.times) < 96 {
			t.Errorf("%d calls of 100", len(seen.times))
		}
	})
}

// BenchmarkSharedBucket runs on real time, for ten seconds in each case.
func BenchmarkSharedBucket(b *testing.B) {
	for _, bucket := range []limiter.Limit{tokenBucket, leakyBucket} {
		s := sharing{bucket: bucket, workers: 10, step: 2 * time.Millisecond}
		measure := func(kind string, start func(testing.TB) []worker) {
			b.Run(fmt.Sprint(bucket.Algorithm, "/", kind), func(b *testing.B) {
				length := time.Duration(b.N) * 10 * time.Second
				seen := s.run(b, start(b), length)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(100*s.used(seen, length), "%-of-rate")
				b.ReportMetric(100*seen.smallestShare(), "%-of-equal-part")
			})
		}
		measure("clients", s.clients)
		measure("nodes", s.nodes)
	}
}
