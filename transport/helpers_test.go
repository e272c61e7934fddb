package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"

	"go.uber.org/goleak"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// handlerFunc makes a function a Handler.
type handlerFunc func(call *limiter.Call, results []limiter.Result) Code

func (f handlerFunc) Handle(call *limiter.Call, results []limiter.Result) Verdict {
	return Verdict{Code: f(call, results)}
}

// spendings is a Handler that adds up costs per subject and answers with the
// sum as Remaining.
type spendings struct {
	mu    sync.Mutex
	spent map[limiter.Subject]int64
}

func (c *spendings) Handle(call *limiter.Call, results []limiter.Result) Verdict {
	return Verdict{Code: c.count(call, results)}
}

func (c *spendings) count(call *limiter.Call, results []limiter.Result) Code {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.spent == nil {
		c.spent = make(map[limiter.Subject]int64)
	}
	for i := range call.Charges {
		c.spent[call.Subject] += call.Charges[i].Cost
		results[i] = limiter.Result{Allowed: true, Limit: call.Charges[i].Limit.Count, Remaining: c.spent[call.Subject]}
	}
	return CodeOK
}

func (c *spendings) of(s limiter.Subject) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.spent[s]
}

func (c *spendings) total() (sum int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.spent {
		sum += n
	}
	return sum
}

// numbers is a Placement: a set of numbers that grows by union.
type numbers struct {
	slow   time.Duration // the duration of a merge
	mu     sync.Mutex
	set    []uint64
	merges int
}

func placed(n ...uint64) *numbers { return &numbers{set: n} }

func (p *numbers) Digest() (sum uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range p.set {
		sum += n
	}
	return sum
}

func (p *numbers) State() (b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range p.set {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

func (p *numbers) Merge(state []byte) error {
	time.Sleep(p.slow)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.merges++
	d := codec.Reader{Rest: state}
	for len(d.Rest) > 0 {
		if n := d.Uint64(); !d.Bad && !slices.Contains(p.set, n) {
			p.set = append(p.set, n)
		}
	}
	if d.Bad {
		return errors.New("odd length")
	}
	return nil
}

func (p *numbers) has(n uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Contains(p.set, n)
}

func node(id string) Identity { return Identity{ID: id, Incarnation: 1, Cluster: 7, Version: "test"} }

// call returns a call of one token bucket on the subject {0, subject}.
func call(subject uint64, cost int64) *limiter.Call {
	l := &limiter.Limit{Name: "l", Algorithm: limiter.TokenBucket, Count: 100, Period: time.Minute}
	return &limiter.Call{
		Subject: limiter.Subject{Lo: subject},
		Charges: []limiter.Charge{{Limit: l, Tag: 5, Cost: cost}},
	}
}

// ask does one call with a deadline from now.
func ask(c *Client, within time.Duration, call *limiter.Call) (limiter.Result, error) {
	var r [limiter.MaxCharges]limiter.Result
	err := c.Do(context.Background(), time.Now().Add(within), call, r[:len(call.Charges)])
	return r[0], err
}

// startServer serves on loopback, or on o.Listener, until the test ends.
func startServer(t testing.TB, o ServerOptions) *Server {
	t.Helper()
	if o.Address == "" {
		o.Address = "127.0.0.1:0"
	}
	if o.Self.ID == "" {
		o.Self = node("server")
	}
	if o.Handler == nil {
		o.Handler = &spendings{}
	}
	if o.Placement == nil {
		o.Placement = placed()
	}
	s, err := Listen(o)
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve() }()
	t.Cleanup(func() {
		if err := s.Close(context.Background()); err != nil {
			t.Errorf("close the server: %v", err)
		}
		if err := <-served; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return s
}

// startClient dials until the test ends.
func startClient(t testing.TB, o ClientOptions) *Client {
	t.Helper()
	if o.Self.ID == "" {
		o.Self = node("client")
	}
	if o.Placement == nil {
		o.Placement = placed()
	}
	c := Dial(o)
	t.Cleanup(func() {
		c.Close()
		<-c.Done()
	})
	return c
}

// pair is a server and a client that has reached it, on loopback and real
// time: the machine may stall for longer than a session may be silent.
func pair(t testing.TB, so ServerOptions, co ClientOptions) (*Server, *Client) {
	t.Helper()
	s := startServer(t, so)
	co.Address = s.Addr().String()
	co.silence = time.Minute
	c := startClient(t, co)
	testkit.Eventually(t, "a session", c.Reachable)
	return s, c
}

// memory is a network inside the process for one listener: connections are
// net.Pipes, whose writes wait for their readers. Both ends can be cut off.
type memory struct {
	accept chan net.Conn
	closed chan struct{}
	once   sync.Once

	mu      sync.Mutex
	refuse  bool
	dials   []time.Time
	servers []net.Conn // the accepting ends
}

func newMemory() *memory {
	return &memory{accept: make(chan net.Conn, 16), closed: make(chan struct{})}
}

func (m *memory) Accept() (net.Conn, error) {
	select {
	case c := <-m.accept:
		return c, nil
	case <-m.closed:
		return nil, net.ErrClosed
	}
}

func (m *memory) Close() error {
	m.once.Do(func() { close(m.closed) })
	return nil
}

func (m *memory) Addr() net.Addr { return &net.UnixAddr{Name: "memory", Net: "unix"} }

func (m *memory) dial(context.Context, string, string) (net.Conn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dials = append(m.dials, time.Now())
	if m.refuse {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	m.servers = append(m.servers, far)
	m.accept <- far
	return near, nil
}

func (m *memory) setRefuse(refuse bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refuse = refuse
}

// cut breaks every connection.
func (m *memory) cut() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.servers {
		c.Close()
	}
	m.servers = nil
}
