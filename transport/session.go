package transport

import (
	"errors"
	"net"
	"sync"
	"time"
)

// Reasons for the end of a session, other than connection errors.
var (
	errClosed  = errors.New("closed by this node")
	errSilent  = errors.New("the peer has stopped answering")
	errLeaving = errors.New("the peer is shutting down")
)

// session is the client's end of one connection, after the handshake. One goroutine writes and
// one reads.
type session struct {
	client *Client
	conn   net.Conn // the connection under any TLS, so closing it never blocks
	in     *frameReader
	out    frameWriter
	feeder feeder        // only the writer uses feeder.sent
	wake   chan struct{} // holds a token when the writer has work
	ending chan struct{} // closed by end
	once   sync.Once
	cause  error // set before ending is closed
	// protocol is the highest version that both ends speak.
	protocol uint8
	// oneWayQueued is like wake, but the writer does not wait for further work.
	oneWayQueued chan struct{}

	mu            sync.Mutex
	health        health
	queue         callQueue
	sent          sentCalls
	messages      messageQueue
	oneWay        []oneWayMessage
	pings         pingLog
	lastSent      time.Duration
	throttle      stateThrottle
	sendState     bool // the placement must be sent
	pingRequested bool // a ping is due even if the session is idle
	leaving       bool // the peer has sent frameBye
	ended         bool // the session has ended
}

func (s *session) up() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.ended && !s.leaving && s.health.up(s.client.clock.now())
}

// answered implements [Client.Answered].
func (s *session) answered(within time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	switch {
	case s.ended || s.leaving:
		return false
	case s.health.patience > 0:
		return s.health.silentFor(now) < within
	default:
		return s.health.up(now) && now-s.health.strictProof < within
	}
}

// awaited reports whether the peer has been silent for less than ClientOptions.Patience.
func (s *session) awaited() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.ended && !s.leaving && s.health.awaited(s.client.clock.now())
}

// uptime returns how long the session has been continuously up, or 0 if it is down.
func (s *session) uptime() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	if s.ended || s.leaving || !s.health.up(now) {
		return 0
	}
	return now - s.health.upFrom
}

// refresh makes the writer send a ping.
func (s *session) refresh() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pingRequested = true
	s.wakeWriter()
}

func (s *session) wakeWriter() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// end closes the connection. Only the first cause is kept.
func (s *session) end(cause error) {
	s.once.Do(func() {
		s.cause = cause
		expected := errors.Is(cause, errClosed) || errors.Is(cause, errSilent) || errors.Is(cause, errLeaving)
		if !expected {
			s.client.fate.brokenAt.Store(new(s.client.clock.now()))
		}
		close(s.ending)
		if tcp, ok := s.conn.(interface{ SetLinger(int) error }); ok && errors.Is(cause, errSilent) {
			// Otherwise the system would deliver the calls once the network heals, and their
			// replies could not be read any more.
			_ = tcp.SetLinger(0)
		}
		_ = s.conn.Close() // the connection is being discarded
	})
}

// run runs the reader and the writer until the session ends. It then fails the remaining calls
// and messages, and returns the cause.
func (s *session) run() error {
	read := make(chan struct{})
	go func() {
		defer close(read)
		s.end(s.read())
	}()
	s.end(s.write())
	<-read
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
	s.failQueued()
	for index := range s.sent.calls {
		if p := s.sent.take(uint64(index)); p != nil {
			p.finish(nil, ErrBroken)
		}
	}
	s.messages.failOpen()
	return s.cause
}

// failQueued fails the calls and messages that were not sent. The caller must hold the lock.
func (s *session) failQueued() {
	for p := s.queue.first; p != nil; p = s.queue.first {
		s.queue.remove(p)
		p.finish(nil, ErrDown)
	}
	s.messages.failWaiting()
}
