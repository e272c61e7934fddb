package transport

import (
	"errors"
	"net"
	"sync"
	"time"
)

// Why a session ends, beside the errors of its connection.
var (
	errClosed  = errors.New("closed by this node")
	errSilent  = errors.New("the peer has stopped answering")
	errLeaving = errors.New("the peer is shutting down")
)

// session is one connection to the peer, from hello to the end. One
// goroutine writes, one reads.
type session struct {
	client *Client
	conn   net.Conn // below any TLS: closing it never blocks
	in     *frameReader
	out    frameWriter
	speaks uint8         // protocol version
	feeder feeder        // told is the writer's
	wake   chan struct{} // holds a token when the writer has something to look at
	ending chan struct{} // closed by end
	once   sync.Once
	cause  error // set before ending is closed

	mu       sync.Mutex
	health   health
	queue    callQueue
	slots    slotTable
	parcels  parcelLine
	pings    pingLog
	lastSent time.Duration
	exchange exchange
	state    bool // the peer is to be sent the placement
	asked    bool // a ping is due, whether the session is idle or not
	leaving  bool // the peer said goodbye
	over     bool // nothing more is accepted
}

func (s *session) up() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.over && !s.leaving && s.health.up(s.client.clock.now())
}

// answered reports whether the session is up and the peer has answered something
// that was sent less than within ago.
func (s *session) answered(within time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	return !s.over && !s.leaving && s.health.up(now) && now-s.health.newest < within
}

// awaited reports whether the peer has been silent for less than ClientOptions.Patience.
func (s *session) awaited() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.over && !s.leaving && s.health.awaited(s.client.clock.now())
}

// lasts is how long the session has been up without a break, 0 if it is not.
func (s *session) lasts() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	if s.over || s.leaving || !s.health.up(now) {
		return 0
	}
	return now - s.health.upFrom
}

// refresh has a ping sent.
func (s *session) refresh() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = true
	s.nudge()
}

// nudge makes the writer look again.
func (s *session) nudge() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// end closes the connection. The first cause counts.
func (s *session) end(cause error) {
	s.once.Do(func() {
		s.cause = cause
		close(s.ending)
		if tcp, ok := s.conn.(interface{ SetLinger(int) error }); ok && errors.Is(cause, errSilent) {
			// Otherwise the system would deliver the calls once the network heals, and their
			// replies could not be read any more.
			_ = tcp.SetLinger(0)
		}
		_ = s.conn.Close() // nothing can be done about a connection that is given up
	})
}

// run keeps the session until it ends, fails what is left of its calls and
// returns why.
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
	s.over = true
	s.dropQueue()
	for slot := range s.slots.calls {
		if p := s.slots.take(uint64(slot)); p != nil {
			p.finish(nil, ErrBroken)
		}
	}
	s.parcels.breakOff()
	return s.cause
}

// dropQueue fails what was not sent. The caller holds the lock.
func (s *session) dropQueue() {
	for p := s.queue.first; p != nil; p = s.queue.first {
		s.queue.remove(p)
		p.finish(nil, ErrDown)
	}
	s.parcels.dropWaiting()
}
