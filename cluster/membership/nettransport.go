package membership

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/internal/resources"
)

// maxStreams bounds the number of open inbound gossip streams. memberlist serves at most 128
// push/pulls at once, but gives every stream a goroutine for up to streamTimeout, whatever it
// carries.
var maxStreams = resources.DescriptorLimit().GossipStreams()

// outboundLife bounds how long an outbound stream stays open. It is longer than any exchange
// of state.
const outboundLife = 3 * streamTimeout

// netTransport wraps memberlist's transport to bound the number of inbound streams, and to
// close outbound streams when the membership ends.
type netTransport struct {
	*memberlist.NetTransport
	ctx     context.Context
	log     *slog.Logger
	refused *throttle

	// permits holds one token for each stream that is open.
	permits chan struct{}
	streams chan net.Conn
	// ending is closed before the listeners are, and ended after them.
	ending, ended chan struct{}
	once          sync.Once
	running       sync.WaitGroup
}

// newNetTransport starts accepting streams from nt. The caller must call Shutdown.
func newNetTransport(ctx context.Context, log *slog.Logger, nt *memberlist.NetTransport) *netTransport {
	t := &netTransport{
		NetTransport: nt,
		ctx:          ctx,
		log:          log,
		refused:      newThrottle(),
		permits:      make(chan struct{}, maxStreams),
		streams:      make(chan net.Conn),
		ending:       make(chan struct{}),
		ended:        make(chan struct{}),
	}
	t.running.Go(t.accept)
	return t
}

// StreamCh returns the inbound streams. Each counts toward maxStreams until it is closed.
func (t *netTransport) StreamCh() <-chan net.Conn { return t.streams }

// accept receives streams until the listeners have stopped, because they block until each
// stream is received.
func (t *netTransport) accept() {
	for {
		select {
		case conn := <-t.NetTransport.StreamCh():
			t.admit(conn)
		case <-t.ended:
			return
		}
	}
}

// admit passes a stream to memberlist, or closes it if too many are open or the transport is
// shutting down.
func (t *netTransport) admit(conn net.Conn) {
	select {
	case t.permits <- struct{}{}:
	default:
		if t.refused.allow("") {
			t.log.Warn("refused a gossip connection: too many are open", "from", conn.RemoteAddr(), "open", maxStreams)
		}
		_ = conn.Close()
		return
	}
	s := &gossipStream{Conn: conn, release: func() { <-t.permits }}
	select {
	case t.streams <- s:
	case <-t.ending:
		_ = s.Close()
	}
}

// Shutdown closes the listeners and waits for the transport's goroutines.
func (t *netTransport) Shutdown() error {
	var err error
	t.once.Do(func() {
		close(t.ending)
		err = t.NetTransport.Shutdown()
		close(t.ended)
		t.running.Wait()
	})
	return err
}

// DialTimeout opens a stream.
func (t *netTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	d := net.Dialer{Timeout: timeout}
	conn, err := d.DialContext(t.ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	life, cancel := context.WithTimeout(t.ctx, outboundLife)
	context.AfterFunc(life, func() { _ = conn.Close() })
	return &gossipStream{Conn: &outboundStream{Conn: conn}, release: cancel}, nil
}

// DialAddressTimeout opens a stream.
func (t *netTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

// gossipStream is a connection that calls release when it is first closed.
type gossipStream struct {
	net.Conn
	once    sync.Once
	release func()
}

// Close ends the stream. It is idempotent.
func (s *gossipStream) Close() error {
	err := s.Conn.Close()
	s.once.Do(s.release)
	return err
}
