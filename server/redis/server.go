package redis

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/internal/base/socketerr"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/policy"
)

// ErrServerClosed is what [Server.Serve] returns after Shutdown or Close.
var ErrServerClosed = errors.New("resp: server closed")

// Options configure a [Server]. Engine and CheckAll are required.
type Options struct {
	// Engine counts, and is told of each decision.
	Engine *decide.Engine
	// CheckAll decides MURMURATE.CHECK. It is the node's CheckAllInto method.
	CheckAll func(ctx context.Context, old []policy.Outcome, rs []policy.Request) []policy.Outcome
	// Tokens is the first argument of [Server.SetTokens]. Nil: there are none.
	Tokens *access.Table
	// MaxLife is the first argument of [Server.SetMaxLife].
	MaxLife time.Duration
	// SingleOwnerDatabases lists the databases in which all keys have the same owner.
	SingleOwnerDatabases []int
	// Version is Murmurate's version, for INFO.
	Version string
	// Budget bounds the memory of connections. Nil: that of a process without a limit.
	Budget *budget.Budget
	// Logger is never given a key or a password. Nil discards.
	Logger *slog.Logger
	Hooks  Hooks
}

// Hooks tell of a server's traffic. Any may be nil. They are called concurrently, on the
// connections' goroutines, and must not block.
type Hooks struct {
	// Commands reports n answered commands with the name CommandNames()[name], of which failed
	// got an error reply that a healthy client does not expect.
	Commands func(name, n, failed int)
	// Request reports that commands have arrived that read or change a counter. It is called once
	// for a pipeline, and not for commands that health checks send, such as PING.
	Request func()
}

// Server answers Redis clients. Its methods are safe for concurrent use.
type Server struct {
	options Options
	keys    *keyMap
	tokens  atomic.Pointer[access.Table]
	maxLife atomic.Int64 // ms

	lockstep sched.Lockstep

	// ctx ends at Close.
	ctx    context.Context
	cancel context.CancelFunc

	started  time.Time
	lastID   atomic.Int64
	warnings logsample.Sampler[string]
	refused  refusals

	mu        sync.Mutex
	closed    bool
	listeners map[net.Listener]struct{}
	conns     map[*conn]struct{}
	running   sync.WaitGroup // counts conns
	watchdog  *time.Timer    // nil while there are no connections
}

// New returns a server that has no listener yet.
func New(o Options) *Server {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.Budget = budget.OrDefault(o.Budget)
	s := &Server{options: o, started: time.Now(), listeners: map[net.Listener]struct{}{}, conns: map[*conn]struct{}{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.keys = newKeyMap(keyMapOptions{Engine: o.Engine, OneOwner: o.SingleOwnerDatabases, MaxLife: s.maxLife.Load})
	s.refused.counts = map[string]int64{}
	s.SetTokens(cmp.Or(o.Tokens, access.NewTable(access.ForNothing)))
	s.SetMaxLife(o.MaxLife)
	return s
}

func (s *Server) runner() *runner { return s.options.Engine.Runner().(*runner) }

// SetMaxLife sets how long a new counter without an expiry lives, and how long such a value may
// be unused. With 0, both are kept while there is room.
func (s *Server) SetMaxLife(d time.Duration) {
	if d <= 0 {
		d = keyspace.Forever * time.Millisecond
	}
	s.maxLife.Store(int64((d + time.Millisecond - 1) / time.Millisecond))
}

// Serve accepts connections on l until Shutdown or Close, and then returns [ErrServerClosed].
// If l fails first, Serve returns that error and the open connections stay. It closes l.
//
// TLS and a limit on connections are up to l. Its connections should have a CloseWrite method,
// as those of TCP and TLS do, so that a client learns of a close at once.
func (s *Server) Serve(l net.Listener) error {
	s.mu.Lock()
	closed := s.closed
	s.listeners[l] = struct{}{}
	s.mu.Unlock()
	defer func() { _ = l.Close() }()
	for !closed {
		accepted, err := l.Accept()
		if err == nil {
			s.admit(accepted)
			continue
		}
		s.mu.Lock()
		closed = s.closed
		s.mu.Unlock()
		switch {
		case closed:
		case socketerr.IsTemporary(err):
			s.warn("cannot accept a Redis connection", "error", err)
			time.Sleep(acceptRetry)
		default:
			return err
		}
	}
	return ErrServerClosed
}

func (s *Server) admit(socket net.Conn) {
	c := newConn(s, socket)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		abort(socket)
		c.release()
		return
	}
	s.conns[c] = struct{}{}
	s.running.Add(1)
	if s.watchdog == nil {
		s.watchdog = time.AfterFunc(watchInterval, s.watch)
	}
	go c.start()
}

func (s *Server) forget(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
	s.running.Done()
}

// watch finds the connections that are blocked in a write. One timer for all of them saves each
// write a deadline of its own.
func (s *Server) watch() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) == 0 {
		s.watchdog = nil
		return
	}
	for c := range s.conns {
		c.relieveIfBlocked()
	}
	s.watchdog.Reset(watchInterval)
}

// warn logs a message that clients can cause, at most once in ten seconds.
func (s *Server) warn(message string, args ...any) {
	if skipped, due := s.warnings.Due(message, time.Now()); due {
		s.options.Logger.Warn(message, append(args, "skipped", skipped)...)
	}
}

// Drain asks the clients that are connected now to move: each connection closes once it is
// between commands, outside a transaction, and has been sent its replies. Connections that are
// accepted later are served until Shutdown. Drain does not wait.
func (s *Server) Drain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.drain()
	}
}

// Shutdown closes the listeners, drains all connections and waits for them. If ctx ends first,
// it calls Close and returns the context's error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stopListening()
	s.Drain()
	stop := context.AfterFunc(ctx, func() { _ = s.Close() })
	s.running.Wait()
	if !stop() {
		return ctx.Err()
	}
	return s.Close()
}

// Close closes the listeners and all connections at once, and waits for their goroutines.
func (s *Server) Close() error {
	s.stopListening()
	s.mu.Lock()
	for c := range s.conns {
		abort(c.socket)
	}
	s.mu.Unlock()
	s.cancel()
	s.running.Wait()
	return nil
}

func (s *Server) stopListening() {
	s.mu.Lock()
	s.closed = true
	listeners := slices.Collect(maps.Keys(s.listeners))
	clear(s.listeners)
	s.mu.Unlock()
	for _, l := range listeners {
		_ = l.Close()
	}
}

// abort closes a socket without TLS's closing message, which could block.
func abort(socket net.Conn) {
	if secure, ok := socket.(*tls.Conn); ok {
		socket = secure.NetConn()
	}
	_ = socket.Close()
}
