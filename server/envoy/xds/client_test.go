//go:build full

package xds

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/cache/types"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"github.com/envoyproxy/go-control-plane/pkg/server/v3"
	confv3 "github.com/envoyproxy/go-control-plane/ratelimit/config/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

const nodeID = "envoy-ratelimit"

// controlPlane is go-control-plane's server, set up as Envoy Gateway does it.
type controlPlane struct {
	address  string
	cache    cache.SnapshotCache
	listener *breakable

	mu       sync.Mutex
	grpc     *grpc.Server
	requests []*discoveryv3.DiscoveryRequest
	headers  metadata.MD
}

func startControlPlane(t *testing.T, options ...grpc.ServerOption) *controlPlane {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	p := &controlPlane{address: listener.Addr().String(), cache: cache.NewSnapshotCache(false, cache.IDHash{}, nil)}
	p.grpc = grpc.NewServer(append(options, grpc.StreamInterceptor(p.intercept))...)
	discoveryv3.RegisterAggregatedDiscoveryServiceServer(p.grpc, server.NewServer(t.Context(), p.cache, server.CallbackFuncs{
		StreamRequestFunc: func(_ context.Context, _ int64, r *discoveryv3.DiscoveryRequest) error {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.requests = append(p.requests, r)
			return nil
		},
	}))
	p.listener = &breakable{Listener: listener}
	go p.grpc.Serve(p.listener)
	t.Cleanup(p.grpc.Stop)
	return p
}

func (p *controlPlane) intercept(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	p.mu.Lock()
	p.headers, _ = metadata.FromIncomingContext(stream.Context())
	p.mu.Unlock()
	return next(service, stream)
}

func (p *controlPlane) publish(t *testing.T, version string, resources ...types.Resource) {
	snapshot, err := cache.NewSnapshot(version, map[resource.Type][]types.Resource{resource.RateLimitConfigType: resources})
	testkit.Must(t, err)
	testkit.Must(t, p.cache.SetSnapshot(t.Context(), nodeID, snapshot))
}

// await returns the first request that has the given version, and an error or none.
func (p *controlPlane) await(t *testing.T, version string, rejection bool) (found *discoveryv3.DiscoveryRequest) {
	t.Helper()
	testkit.Eventually(t, "a request with version "+version, func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		i := slices.IndexFunc(p.requests, func(r *discoveryv3.DiscoveryRequest) bool {
			return r.GetVersionInfo() == version && (r.GetErrorDetail() != nil) == rejection
		})
		if i >= 0 {
			found = p.requests[i]
		}
		return i >= 0
	})
	return found
}

// breakable is a listener that can drop its connections.
type breakable struct {
	net.Listener
	mu     sync.Mutex
	broken bool
	conns  []net.Conn
}

func (b *breakable) Accept() (net.Conn, error) {
	conn, err := b.Listener.Accept()
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		b.conns = append(b.conns, conn)
		if b.broken {
			conn.Close()
		}
	}
	return conn, err
}

func (b *breakable) setBroken(broken bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.broken = broken
	for _, conn := range b.conns {
		conn.Close()
	}
}

// subscriber is a running client that sleeps a hundredth of the time it should.
type subscriber struct {
	*Client
	set  atomic.Pointer[rules.Set]
	stop func()

	mu     sync.Mutex
	pauses []time.Duration
	log    bytes.Buffer // may be read after stop
}

func subscribe(t *testing.T, o Options) *subscriber {
	s := new(subscriber)
	o.NodeID = nodeID
	o.Apply = s.set.Store
	o.Log = slog.New(slog.NewTextHandler(&s.log, nil))
	var err error
	s.Client, err = New(o)
	testkit.Must(t, err)
	s.sleep = func(ctx context.Context, d time.Duration) {
		s.mu.Lock()
		s.pauses = append(s.pauses, d)
		s.mu.Unlock()
		sleep(ctx, d/100)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	s.stop = func() { cancel(); running.Wait() }
	t.Cleanup(s.stop)
	return s
}

func (s *subscriber) awaitPauses(t *testing.T, n int) (pauses []time.Duration) {
	t.Helper()
	testkit.Eventually(t, "pauses", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		pauses = slices.Clone(s.pauses)
		return len(pauses) >= n
	})
	return pauses
}

// amount returns the limit of the first rule, or 0.
func (s *subscriber) amount() uint32 {
	if set := s.set.Load(); set != nil && !set.Empty() {
		return set.Domain("edge").Rules()[0].RequestsPerUnit
	}
	return 0
}

func TestAcceptRejectAndWithdraw(t *testing.T) {
	p := startControlPlane(t)
	s := subscribe(t, Options{Address: p.address, NodeMetadata: "zone=a,query=b=c", Headers: map[string]string{"X-Team": "edge"}})
	node := p.await(t, "", false).GetNode()
	if fields := node.GetMetadata().AsMap(); node.GetId() != nodeID || fields["zone"] != "a" || fields["query"] != "b=c" {
		t.Errorf("the node is %v", node)
	}
	if got := p.headers.Get("x-team"); !slices.Equal(got, []string{"edge"}) {
		t.Errorf("the header is %q", got)
	}
	if s.set.Load() != nil {
		t.Error("rules were applied before the server had any")
	}

	p.publish(t, "1", config("a", confv3.RateLimitUnit_HOUR, 10))
	if ack := p.await(t, "1", false); ack.GetResponseNonce() == "" || s.amount() != 10 {
		t.Errorf("acknowledged with %v while the limit is %d", ack, s.amount())
	}

	p.publish(t, "2", config("a", confv3.RateLimitUnit_UNKNOWN, 20))
	detail := p.await(t, "1", true).GetErrorDetail()
	if codes.Code(detail.GetCode()) != codes.InvalidArgument || !strings.Contains(detail.GetMessage(), "resource a: invalid rate limit unit 'UNKNOWN'") {
		t.Errorf("rejected with %v", detail)
	}
	if pauses := s.awaitPauses(t, 3); pauses[0] != repeatPause {
		t.Errorf("a repeated rejection waits for %v", pauses)
	}
	if status := s.Status(); s.amount() != 10 || !status.Connected || status.Version != "1" || status.Rejected != 1 || status.Rejection == nil {
		t.Errorf("after a rejection the limit is %d and the status %+v", s.amount(), status)
	}

	p.publish(t, "3", config("a", confv3.RateLimitUnit_HOUR, 30))
	p.await(t, "3", false)
	if s.amount() != 30 {
		t.Errorf("the limit is %d, want 30", s.amount())
	}
	p.publish(t, "4")
	p.await(t, "4", false)
	if !s.set.Load().Empty() {
		t.Error("withdrawn rules stay")
	}
	s.stop()
	if got, want := s.Status(), (Status{Version: "4", Accepted: 3, Rejected: 1}); got != want {
		t.Errorf("the status is %+v, want %+v", got, want)
	}
	if log := s.log.String(); strings.Count(log, "rejected") != 1 || strings.Contains(log, "no connection") {
		t.Errorf("want one rejection and a quiet stop in the log:\n%s", log)
	}
}

func TestReconnect(t *testing.T) {
	p := startControlPlane(t)
	p.publish(t, "1", config("a", confv3.RateLimitUnit_HOUR, 10))
	s := subscribe(t, Options{Address: p.address})
	p.await(t, "1", false)

	p.listener.setBroken(true)
	for i, pause := range s.awaitPauses(t, 8)[:8] {
		if limit := min(minPause<<i, maxPause); pause < limit/2 || pause > limit {
			t.Errorf("pause %d is %v, want %v to %v", i, pause, limit/2, limit)
		}
	}
	if s.amount() != 10 || s.Status().Connected {
		t.Errorf("without a server the limit is %d and the status %+v", s.amount(), s.Status())
	}

	// A restarted Envoy Gateway uses the same version for other rules.
	p.publish(t, "1", config("a", confv3.RateLimitUnit_HOUR, 20))
	p.listener.setBroken(false)
	testkit.Eventually(t, "the new rules", func() bool { return s.amount() == 20 })
	s.stop()
	if n := strings.Count(s.log.String(), "no connection"); n == 0 || n >= 8 {
		t.Errorf("8 or more failures were logged %d times", n)
	}
}

func TestMutualTLS(t *testing.T) {
	identity := func(name string) ([]tls.Certificate, *x509.CertPool) {
		cert, key := testkit.SelfSigned(t, func(c *x509.Certificate) {
			c.DNSNames = []string{name}
			c.IPAddresses = nil
		})
		pair, err := tls.X509KeyPair(cert, key)
		testkit.Must(t, err)
		pool := x509.NewCertPool()
		pool.AppendCertsFromPEM(cert)
		return []tls.Certificate{pair}, pool
	}
	serverCert, serverCA := identity("gateway.example")
	clientCert, clientCA := identity("limiter.example")
	p := startControlPlane(t, grpc.Creds(credentials.NewTLS(&tls.Config{
		Certificates: serverCert, ClientCAs: clientCA, ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13,
	})))
	p.publish(t, "1", config("a", confv3.RateLimitUnit_HOUR, 10))
	for name, wrong := range map[string]*tls.Config{
		"another name":      {Certificates: clientCert, RootCAs: serverCA, ServerName: "other.example"},
		"the address":       {Certificates: clientCert, RootCAs: serverCA},
		"another authority": {Certificates: clientCert, RootCAs: clientCA, ServerName: "gateway.example"},
		"no certificate":    {RootCAs: serverCA, ServerName: "gateway.example"},
	} {
		t.Run(name, func(t *testing.T) {
			var current atomic.Pointer[tls.Config]
			current.Store(wrong)
			s := subscribe(t, Options{Address: p.address, TLS: current.Load})
			s.awaitPauses(t, 2)
			if s.amount() != 0 {
				t.Error("received rules")
			}
			current.Store(&tls.Config{Certificates: clientCert, RootCAs: serverCA, ServerName: "gateway.example"})
			testkit.Eventually(t, "rules with the renewed settings", func() bool { return s.amount() == 10 })
		})
	}
}

func TestResponseAboveTheDefaultSizeOfGRPC(t *testing.T) {
	p := startControlPlane(t)
	large := config("a", confv3.RateLimitUnit_HOUR, 10)
	large.Descriptors[0].Value = strings.Repeat("x", 5<<20)
	p.publish(t, "1", large)
	subscribe(t, Options{Address: p.address})
	p.await(t, "1", false)
}

func TestInvalidOptions(t *testing.T) {
	for want, o := range map[string]Options{
		"no address":      {},
		"write key=value": {Address: "127.0.0.1:1", NodeMetadata: "zone:a"},
		"host:port":       {Address: "https://127.0.0.1:1"},
	} {
		if _, err := New(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
