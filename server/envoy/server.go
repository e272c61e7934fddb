package envoy

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

const (
	// handshakeTimeout ends a connection that does not complete its TLS and HTTP/2 handshakes.
	handshakeTimeout = 5 * time.Second
	// ageGrace is how long calls may go on after their connection has reached its maximum age.
	ageGrace = 30 * time.Second
	// pingAfter is how long a connection may be silent before the server checks that the client
	// is still there.
	pingAfter = 2 * time.Minute
	// workersPerCPU goroutines serve calls, so that a call does not have to grow a new stack.
	// When all are busy, a call gets a goroutine of its own.
	workersPerCPU = 32
)

// Server is the rate limit service of one node. It is safe for concurrent use.
type Server struct {
	engine  *decide.Engine
	ready   func() bool
	request func()
	log     *slog.Logger
	grpc    *grpc.Server
	budget  *budget.Budget
	// connBytes is the memory of an idle connection.
	connBytes int

	settings    atomic.Pointer[settings]
	rules       atomic.Pointer[ruleSet] // nil until SetRules
	denials     logsample.Sampler[string]
	unreadable  logsample.Sampler[string]
	failedCalls atomic.Uint64

	// These count the gRPC calls in progress; see limitCall.
	openCalls, openProbes, openStreams atomic.Int32

	// draining is closed by Drain, and stopping by Shutdown and Close.
	draining, stopping chan struct{}
	drain, stop        func()
}

// New returns a server without rules: calls fail until [Server.SetRules]. It starts goroutines,
// which end with [Server.Shutdown] or [Server.Close].
func New(o Options) *Server {
	s := &Server{
		engine: o.Engine, ready: o.Ready, request: o.Request, log: o.Logger, budget: budget.OrDefault(o.Budget), connBytes: plainBytes,
		draining: make(chan struct{}), stopping: make(chan struct{}),
	}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	s.drain = sync.OnceFunc(func() { close(s.draining) })
	s.stop = sync.OnceFunc(func() { s.drain(); close(s.stopping) })
	s.SetSettings(o.Settings)

	security := insecure.NewCredentials()
	if o.TLS != nil {
		security = credentials.NewTLS(o.TLS)
		s.connBytes = plainBytes + tlsBytes
	}
	options := []grpc.ServerOption{
		grpc.Creds(meteredCredentials{security, s}),
		grpc.ForceServerCodecV2(codec{}),
		grpc.MaxRecvMsgSize(maxMessageBytes),
		grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.MaxConcurrentStreams(maxStreams),
		withSpans(o.Tracer),
		grpc.ConnectionTimeout(handshakeTimeout),
		grpc.InTapHandle(s.limitCall),
		grpc.StreamInterceptor(s.admitStream),
		grpc.NumStreamWorkers(uint32(workersPerCPU * runtime.GOMAXPROCS(0))),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionAge: o.MaxConnectionAge, MaxConnectionAgeGrace: ageGrace, Time: pingAfter,
		}),
		// By default gRPC disconnects a client that pings more often than every five minutes.
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Nanosecond, PermitWithoutStream: true}),
	}
	s.grpc = grpc.NewServer(options...)
	s.grpc.RegisterService(s.service(), nil)
	healthpb.RegisterHealthServer(s.grpc, health{server: s})
	reflection.Register(s.grpc)
	return s
}

// SetRules replaces the rules from the next call on. Counters are kept. A nil set means that no
// rules have been loaded, and calls fail. An empty set allows everything.
func (s *Server) SetRules(set *rules.Set) { s.rules.Store(newRuleSet(set)) }

// Serve accepts gRPC connections on l, and closes l when it returns. It returns nil after
// [Server.Shutdown] or [Server.Close]. Open connections outlast an error of l.
func (s *Server) Serve(l net.Listener) error {
	if err := s.grpc.Serve(meteredListener{l, s}); !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	return nil
}

// FailedCalls returns how many gRPC calls the server has ended without a response. They include
// those that gRPC refuses by itself, as for compression, an unknown method or too much metadata.
func (s *Server) FailedCalls() uint64 { return s.failedCalls.Load() }

// Drain makes the health checks fail from now on. Calls are still answered.
func (s *Server) Drain() { s.drain() }

// Shutdown drains, closes the listeners, tells clients to go away and waits for calls in
// progress. If ctx ends first, it closes the connections and returns the context's error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stop()
	cancel := context.AfterFunc(ctx, s.grpc.Stop)
	s.grpc.GracefulStop()
	if cancel() {
		return nil
	}
	return ctx.Err()
}

// Close closes the listeners and all connections at once.
func (s *Server) Close() {
	s.stop()
	s.grpc.Stop()
}
