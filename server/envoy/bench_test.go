package envoy_test

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/testkit/testnode"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/server/envoy"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

type emptyHandler struct{}

func (emptyHandler) ShouldRateLimit(context.Context, *rls.RateLimitRequest) (*rls.RateLimitResponse, error) {
	return &rls.RateLimitResponse{}, nil
}

// daemonObserver is the metrics and top keys of a daemon.
type daemonObserver struct {
	*observe.Metrics
	*observe.Tap
	*topkeys.Recorder
}

// BenchmarkShouldRateLimit reports the service's rate as a fraction of an empty handler's, on a
// default grpc.Server. The two take turns, so that other load on the machine affects both. The
// client runs in the same process and sets a deadline, as Envoy does.
func BenchmarkShouldRateLimit(b *testing.B) {
	const callers, turn, keys = 64, 2048, 10_000
	m := observe.New(observe.Options{})
	n := testnode.Start(b, murmurate.Options{Observer: &daemonObserver{
		m, m.NewTap(), topkeys.NewRecorder(topkeys.Settings{Enabled: true}, time.Now()),
	}})
	set, err := compile(rules.Options{}, fileOf(`- {key: user, rate_limit: {unit: minute, requests_per_unit: 100}}`))
	if err != nil {
		b.Fatal(err)
	}
	server := envoy.New(envoy.Options{Engine: (*node.Node)(n).Engine()})
	empty := grpc.NewServer()
	defer server.Close()
	defer empty.Stop()
	server.SetRules(set)
	rls.RegisterRateLimitServiceServer(empty, emptyHandler{})
	clients := []rls.RateLimitServiceClient{connect(b, server.Serve), connect(b, empty.Serve)}
	requests := make([]*rls.RateLimitRequest, keys)
	for i := range requests {
		requests[i] = request(desc(fmt.Sprint("user=", i)))
	}

	var took [2]time.Duration
	b.ResetTimer()
	for done := 0; done < b.N; done += turn {
		for side, client := range clients {
			began := time.Now()
			var running sync.WaitGroup
			for caller := range callers {
				running.Go(func() {
					for i := done + caller; i < min(done+turn, b.N); i += callers {
						ctx, cancel := context.WithTimeout(b.Context(), 5*time.Second)
						if _, err := client.ShouldRateLimit(ctx, requests[i%keys]); err != nil {
							b.Error(err)
						}
						cancel()
					}
				})
			}
			running.Wait()
			took[side] += time.Since(began)
		}
	}
	b.ReportMetric(float64(took[0])/float64(b.N), "ns/op")
	b.ReportMetric(float64(took[1])/float64(b.N), "empty-ns/op")
	b.ReportMetric(float64(took[1])/float64(took[0]), "of-empty")
}

func connect(b *testing.B, serve func(net.Listener) error) rls.RateLimitServiceClient {
	b.Helper()
	l, err := new(net.ListenConfig).Listen(b.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	go func() { _ = serve(l) }()
	conn, err := grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = conn.Close() })
	return rls.NewRateLimitServiceClient(conn)
}
