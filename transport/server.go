package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/socket"
	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/limiter"
)

// ServerOptions configure a [Server].
type ServerOptions struct {
	// Address is the host:port to listen on. Port 0 picks a free port.
	Address string
	// Listener, when not nil, is used instead of Address. The server closes it.
	Listener net.Listener
	// TLS is a configuration from [SecretTLS] or [Certificates.TLS]. If it is nil, the server
	// uses plain TCP, which is for loopback and for clusters configured as insecure.
	TLS *tls.Config
	// Self identifies this node. Required.
	Self Identity
	// Handler decides calls. Required.
	Handler Handler
	// Prefetch, if it is not nil, is called with a counter shortly before Handler gets the call
	// for it. See [limiter.Table.Prefetch].
	Prefetch func(subject limiter.Subject, tag uint64)
	// Placement is this node's placement. Required.
	Placement Placement
	// Parcels receives the messages that peers send with [Client.Post]. If it is nil, they are
	// refused with CodeInvalid.
	Parcels ParcelHandler
	// IsTooOld reports whether a message shows that its sender runs a release before 0.7. The server then
	// closes the connection, and refuses that process in later handshakes. It may be nil.
	IsTooOld func(message []byte) bool
	// Feed is this node's feed. It may be nil.
	Feed Feed
	// MaxConnections bounds the open connections. The default is 2,048, or a quarter of the open
	// file limit if that is less.
	MaxConnections int
	// Logger logs connections that are opened, lost and refused. It may be nil.
	Logger *slog.Logger
}

// Server answers the calls of peers.
type Server struct {
	options  ServerOptions
	listener net.Listener
	log      *sampledLog
	clock    clock
	stalls   *stallWatch
	limits   limiter.LimitReader
	tooOld   oldReleases
	stats    serverCounters

	closing chan struct{} // closed by Close
	ctx     context.Context
	cancel  context.CancelFunc // ends handshakes and connections at once

	mu      sync.Mutex
	conns   map[*conn]struct{}
	closed  bool
	waiting sync.WaitGroup // for connections
}

// Listen binds the address and returns a Server, which accepts peers once [Server.Serve] runs.
func Listen(o ServerOptions) (*Server, error) {
	if o.Handler == nil || o.Placement == nil || o.Self.ID == "" {
		return nil, errors.New("transport: a server needs a Handler, a Placement and an identity")
	}
	o.MaxConnections = cmp.Or(o.MaxConnections, resources.DescriptorLimit().PeerConnections())
	s := &Server{
		options:  o,
		listener: o.Listener,
		tooOld:   oldReleases{isTooOld: o.IsTooOld, most: o.MaxConnections, known: make(map[Identity]bool)},
		clock:    newClock(),
		closing:  make(chan struct{}),
		conns:    make(map[*conn]struct{}),
	}
	s.log = newSampledLog(o.Logger, s.clock)
	s.stalls = newStallWatch(s.clock)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	if s.listener == nil {
		var err error
		s.listener, err = new(net.ListenConfig).Listen(s.ctx, "tcp", o.Address)
		if err != nil {
			s.cancel()
			return nil, fmt.Errorf("listen for peers on %s: %w", o.Address, err)
		}
	}
	return s, nil
}

// Addr returns the address that the server listens on.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// Serve accepts peers until [Server.Close], and then returns nil.
func (s *Server) Serve() error {
	for {
		raw, err := s.listener.Accept()
		switch {
		case err == nil:
			s.admit(socket.Wrap(raw))
		case s.isClosing() || errors.Is(err, net.ErrClosed):
			return nil
		default: // most likely out of file descriptors, which is temporary
			s.log.write(slog.LevelError, "cannot accept peers", "", err)
			select {
			case <-time.After(minBackoff):
			case <-s.closing:
			}
		}
	}
}

// admit starts serving a connection if there is room for one more.
func (s *Server) admit(raw net.Conn) {
	c := newConn(s, raw)
	s.mu.Lock()
	full := len(s.conns) >= s.options.MaxConnections
	accepted := !full && !s.closed
	if accepted {
		s.conns[c] = struct{}{}
		s.waiting.Add(1)
	}
	s.mu.Unlock()
	if !accepted {
		if full {
			s.stats.rejected.Add(1)
			s.log.write(slog.LevelWarn, "too many peer connections", "", nil, slog.Int("limit", s.options.MaxConnections))
		}
		_ = raw.Close()
		return
	}
	go func() {
		defer s.waiting.Done()
		s.stalls.addReader()
		defer s.stalls.removeReader()
		c.serve()
		s.mu.Lock()
		delete(s.conns, c)
		s.mu.Unlock()
	}()
}

func (s *Server) isClosing() bool {
	select {
	case <-s.closing:
		return true
	default:
		return false
	}
}

// Close stops accepting connections and notifies the peers. It answers their calls with
// CodeClosing until they disconnect or a second has passed. If ctx ends first, Close cuts the
// connections and returns the context's error. It is idempotent.
//
// Messages that still arrive are handled as usual, but a notified peer starts no new ones. A node
// must therefore finish any exchange of messages before it closes its server.
func (s *Server) Close(ctx context.Context) error {
	s.mu.Lock()
	var err error
	if !s.closed {
		s.closed = true
		close(s.closing)
		err = s.listener.Close()
	}
	for c := range s.conns {
		c.interrupt()
	}
	s.mu.Unlock()

	stop := context.AfterFunc(ctx, s.cancel)
	defer stop()
	s.waiting.Wait()
	s.stalls.beating.Wait()
	s.cancel()
	if err != nil && !errors.Is(err, net.ErrClosed) {
		return err
	}
	return context.Cause(ctx)
}
