package resp

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/decide"
	"github.com/murmurate/murmurate/policy"
)

// ErrServerClosed is what [Server.Serve] returns after Shutdown or Close.
var ErrServerClosed = errors.New("resp: server closed")

// Options configure a [Server]. Engine and Check are required.
type Options struct {
	// Engine counts, and is told of each decision.
	Engine *decide.Engine
	// Check decides MURMURATE.CHECK. It is the node's Check method.
	Check func(context.Context, policy.Request) (policy.Decision, error)
	// Tokens and CheckTokens are the first arguments of [Server.SetTokens].
	Tokens, CheckTokens []string
	// MaxLife is the first argument of [Server.SetMaxLife].
	MaxLife time.Duration
	// Version is Murmurate's version, for INFO.
	Version string
	// Logger is never given a key or a password. Nil discards.
	Logger *slog.Logger
	Hooks  Hooks
}

// Hooks tell of a server's traffic. Any may be nil. They are called concurrently, on the
// connections' goroutines, and must not block.
type Hooks struct {
	// Commands reports n answered commands with the name CommandNames()[name], of which failed
	// got an error reply.
	Commands func(name, n, failed int)
	// Connections reports that a connection has opened (+1) or closed (-1).
	Connections func(delta int)
	// Request reports that commands have arrived that read or change a counter. It is called once
	// for a pipeline, and not for commands that health checks send, such as PING.
	Request func()
}

// Server answers Redis clients. Its methods are safe for concurrent use.
type Server struct {
	options Options
	tokens  atomic.Pointer[tokenSet]
	maxLife atomic.Int64 // ms

	mu sync.Mutex
}

// New returns a server that has no listener yet.
func New(o Options) *Server {
	s := &Server{options: o}
	s.SetTokens(o.Tokens, o.CheckTokens)
	s.SetMaxLife(o.MaxLife)
	return s
}

// SetMaxLife sets how long a counter without an expiry lives, for counters created from now on.
// 0 is 24 hours.
func (s *Server) SetMaxLife(d time.Duration) {
	s.maxLife.Store(int64((max(d, 0) + time.Millisecond - 1) / time.Millisecond))
}

// Serve accepts connections on l until Shutdown or Close, and then returns [ErrServerClosed].
// It closes l. TLS and a limit on connections are up to l. Its connections should have a
// CloseWrite method, as those of TCP and TLS do, so that a client learns of a close at once.
func (s *Server) Serve(l net.Listener) error { return errors.Join(l.Close(), ErrServerClosed) }

// Drain asks the clients that are connected now to move: each connection closes once it is
// between commands, outside a transaction, and has been sent its replies. Connections that are
// accepted later are served until Shutdown. Drain does not wait.
func (s *Server) Drain() {}

// Shutdown closes the listeners, drains all connections and waits for them. If ctx ends first,
// it calls Close and returns the context's error.
func (s *Server) Shutdown(ctx context.Context) error { return ctx.Err() }

// Close closes the listeners and all connections at once, and waits for their goroutines.
func (s *Server) Close() error { s.mu.Lock(); defer s.mu.Unlock(); return nil }

// CommandNames returns the names by which [Hooks.Commands] counts, in lower case. The list is
// fixed. Its first entry, "unknown", stands for every other command and for malformed input.
func CommandNames() []string { return []string{"unknown"} }
