package redis

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/testkit/testnode"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestMain(m *testing.M) {
	testkit.RaiseParallelism() // clusters on real time take seconds to form
	testkit.Main(m)
}

// patience is how long a test waits for what should happen at once.
const patience = time.Minute

func serve(t testing.TB, n *murmurate.Node, l net.Listener, o Options) *Server {
	o.Engine = (*node.Node)(n).Engine()
	o.CheckAll = n.CheckAllInto
	s := New(o)
	served := make(chan error)
	go func() { served <- s.Serve(l) }()
	t.Cleanup(func() {
		s.Close()
		if err := <-served; !errors.Is(err, ErrServerClosed) {
			t.Errorf("Serve returned %v", err)
		}
		for _, u := range s.options.Budget.Usage() {
			if u.Bytes != 0 {
				t.Errorf("%d bytes are still held for %s", u.Bytes, u.Part)
			}
		}
	})
	return s
}

// pipes is a listener for synctest bubbles. Its connections have no buffers, so a write blocks
// until the other side reads.
type pipes struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newPipes() *pipes { return &pipes{conns: make(chan net.Conn), closed: make(chan struct{})} }

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error   { p.once.Do(func() { close(p.closed) }); return nil }
func (p *pipes) Addr() net.Addr { return &net.UnixAddr{} }

func (p *pipes) connect() net.Conn {
	near, far := net.Pipe()
	p.conns <- far
	return near
}

func (p *pipes) dial(t testing.TB) *peer { return newPeer(t, p.connect()) }

// alone starts a server on a node of its own.
func alone(t testing.TB, o Options) (*Server, *pipes) {
	l := newPipes()
	return serve(t, testnode.Start(t, murmurate.Options{}), l, o), l
}

// peer is a client that shows each reply as one line, such as "*2 :1 $abc".
type peer struct {
	t testing.TB
	net.Conn
	in *bufio.Reader
}

func newPeer(t testing.TB, c net.Conn) *peer {
	t.Cleanup(func() { c.Close() })
	return &peer{t, c, bufio.NewReader(c)}
}

func dial(t testing.TB, address string) *peer {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	return newPeer(t, c)
}

func encode(args ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(args))
	for _, arg := range args {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(arg), arg)
	}
	return b.String()
}

// pipeline encodes commands that are separated by semicolons.
func pipeline(commands string) (text string, n int) {
	var b strings.Builder
	for command := range strings.SplitSeq(commands, ";") {
		b.WriteString(encode(strings.Fields(command)...))
		n++
	}
	return b.String(), n
}

func (p *peer) write(text string) {
	p.t.Helper()
	p.SetWriteDeadline(time.Now().Add(patience))
	if _, err := io.WriteString(p, text); err != nil {
		p.t.Fatal(err)
	}
}

// read returns the next reply, or "EOF".
func (p *peer) read() string {
	if p.in.Buffered() == 0 {
		p.SetReadDeadline(time.Now().Add(patience))
	}
	return readReply(p.in)
}

func readReply(in *bufio.Reader) string {
	line, err := in.ReadString('\n')
	if err != nil {
		return line + err.Error()
	}
	line = strings.TrimSuffix(line, "\r\n")
	n, _ := strconv.Atoi(line[1:])
	switch kind := line[:1]; kind {
	case "$", "=":
		if n >= 0 {
			text := make([]byte, n+2)
			io.ReadFull(in, text)
			return kind + strings.TrimSuffix(string(text), "\r\n")
		}
		return "nil"
	case "*", "%", "~":
		parts := []string{line}
		if kind == "%" {
			n *= 2
		}
		for range n {
			parts = append(parts, readReply(in))
		}
		return strings.Join(parts, " ")
	}
	return line
}

func (p *peer) replies(n int) []string {
	list := make([]string, n)
	for i := range list {
		list[i] = p.read()
	}
	return list
}

// do sends a pipeline, and returns its replies separated by semicolons.
func (p *peer) do(commands string) string {
	p.t.Helper()
	text, n := pipeline(commands)
	p.write(text)
	return strings.Join(p.replies(n), "; ")
}

// call sends one command, whose arguments may have spaces.
func (p *peer) call(args ...string) string {
	p.t.Helper()
	p.write(encode(args...))
	return p.read()
}

// load returns the SHA of a script.
func (p *peer) load(source string) string {
	p.t.Helper()
	sha, ok := strings.CutPrefix(p.call("script", "load", source), "$")
	if !ok {
		p.t.Fatal(sha)
	}
	return sha
}

func (p *peer) expect(commands, want string) {
	p.t.Helper()
	if got := p.do(commands); got != want {
		p.t.Errorf("%.300s\n got %.600q\nwant %.600q", commands, got, want)
	}
}

// expectNext reads replies that begin with the given texts.
func (p *peer) expectNext(prefixes ...string) {
	p.t.Helper()
	for _, prefix := range prefixes {
		if got := p.read(); !strings.HasPrefix(got, prefix) {
			p.t.Errorf("got %.300q, want %q...", got, prefix)
		}
	}
}
