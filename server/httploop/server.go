package httploop

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/internal/base/socket"
	"github.com/murmurate/murmurate/internal/base/socketerr"
	"github.com/murmurate/murmurate/internal/budget"
)

// Options configure a Server. HTTP, Limiter and Hot are required.
type Options struct {
	// HTTP answers the requests that do not take the fast path. Its Handler, ErrorLog,
	// MaxHeaderBytes and four timeouts apply to all requests, and must be set. The Server
	// takes it over.
	HTTP *http.Server
	// TLS is nil for plain HTTP.
	TLS *tls.Config
	// Limiter caps the connections.
	Limiter *budget.ConnLimiter
	// Budget bounds the memory of connections, heads, and bodies on the fast path. Other bodies
	// are up to the handler; see [budget.Budget.Handler].
	Budget *budget.Budget
	// Pace, if not nil, may delay a connection whose request on the fast path was invalid. The handler
	// paces valid ones.
	Pace func(context.Context)
	// Hot reports whether a request for path may take the fast path. bodyPending means
	// that the fast path would wait for the rest of the body before it calls the handler.
	Hot func(path string, bodyPending bool) bool
	// Admit reports whether the fast path may wait for a large body. If not, net/http serves the
	// request, so that the handler can refuse it unread. Nil admits all.
	Admit func(*http.Request) bool
}

// Server serves HTTP on one listener.
type Server struct {
	opts     Options
	listener net.Listener
	loans    *loanListener
	lockstep sched.Lockstep
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	closing  atomic.Bool
	watched  atomic.Int32 // the requests whose clients are being watched

	mu      sync.Mutex
	conns   map[*conn]struct{}
	drained chan struct{} // closed when the server is closing and has no connections
}

// New returns a server for the connections of l. The caller must end it with Shutdown or Close.
func New(l net.Listener, o Options) *Server {
	o.Budget = budget.OrDefault(o.Budget)
	s := &Server{
		opts: o, listener: l, conns: make(map[*conn]struct{}), drained: make(chan struct{}),
		loans: &loanListener{addr: l.Addr(), conns: make(chan net.Conn), closed: make(chan struct{})},
	}
	s.ctx, s.cancel = context.WithCancel(context.WithValue(context.Background(), http.ServerContextKey, o.HTTP))
	o.HTTP.Handler = o.Limiter.Handler(o.HTTP.Handler)
	o.HTTP.ConnState = lentConnState
	o.HTTP.ConnContext = lentConnContext
	// By default an HTTP/2 connection may have 1 MiB in each of these before a handler sees any.
	o.HTTP.HTTP2 = &http.HTTP2Config{MaxReadFrameSize: 16 << 10, MaxReceiveBufferPerConnection: 128 << 10}
	return s
}

// Serve accepts connections until the listener fails, and then closes it. Open connections are
// served until Shutdown or Close, after which Serve returns [http.ErrServerClosed].
func (s *Server) Serve() error {
	defer func() { _ = s.listener.Close() }()
	go func() { _ = s.opts.HTTP.Serve(s.loans) }() // fails only when it is shut down
	var pause time.Duration
	for {
		accepted, err := s.listener.Accept()
		switch {
		case err == nil:
			pause = 0
			s.start(accepted)
		case s.closing.Load():
			return http.ErrServerClosed
		case socketerr.IsTemporary(err):
			pause = min(max(2*pause, 5*time.Millisecond), time.Second)
			s.opts.HTTP.ErrorLog.Printf("http: Accept error: %v; retrying in %v", err, pause)
			time.Sleep(pause)
		default:
			return err
		}
	}
}

// start waits until there is room for a connection, and serves it in a new goroutine.
func (s *Server) start(accepted net.Conn) {
	accepted = socket.Wrap(accepted)
	c := &conn{server: s, socket: accepted, stream: accepted, permit: s.opts.Limiter.Add(accepted)}
	c.memory.init(s.ctx, s.opts.Budget, accepted, s.opts.TLS != nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing.Load() {
		_ = accepted.Close()
		c.permit.Release()
		c.memory.release()
		return
	}
	s.conns[c] = struct{}{}
	go func() {
		defer s.remove(c)
		c.serve()
	}()
}

func (s *Server) remove(c *conn) {
	c.permit.Release()
	c.memory.release()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
	if s.closing.Load() && len(s.conns) == 0 {
		close(s.drained)
	}
}

// Shutdown closes the listener and the idle connections, and waits until the requests in flight
// are answered or ctx ends.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stop((*conn).closeIfIdle)
	if err := s.opts.HTTP.Shutdown(ctx); err != nil {
		return err
	}
	select {
	case <-s.drained:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close closes the listener and all connections. It does not wait for handlers.
func (s *Server) Close() error {
	s.stop(func(c *conn) { _ = c.socket.Close() })
	s.cancel()
	return s.opts.HTTP.Close()
}

// stop refuses new connections, and calls end for each open one.
func (s *Server) stop(end func(*conn)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closing.Swap(true) && len(s.conns) == 0 {
		close(s.drained)
	}
	_ = s.listener.Close() // Serve may have closed it
	for c := range s.conns {
		end(c)
	}
}
