package socket

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/nettest"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// patience is how long a test waits for what should happen at once.
const patience = 20 * time.Second

// connect returns the two ends of a connection.
func connect(t testing.TB) (server, client *net.TCPConn) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	testkit.Must(t, err)
	defer l.Close()
	client, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	testkit.Must(t, err)
	server, err = l.AcceptTCP()
	testkit.Must(t, err, server.SetDeadline(time.Now().Add(patience)), client.SetDeadline(time.Now().Add(patience)))
	return server, client
}

func pair(t testing.TB) (server Conn, client *net.TCPConn) {
	plain, client := connect(t)
	server = New(plain)
	t.Cleanup(func() { server.Close(); client.Close() })
	return server, client
}

func send(t testing.TB, c net.Conn, text string) {
	t.Helper()
	_, err := c.Write([]byte(text))
	testkit.Must(t, err)
}

func expect(t testing.TB, c net.Conn, want string) {
	t.Helper()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != want {
		t.Fatalf("read %q, %v; want %q", got, err, want)
	}
}

// exchange leaves server in the state in which Read waits before it tries.
func exchange(t testing.TB, server, client net.Conn) {
	t.Helper()
	send(t, client, "request")
	expect(t, server, "request")
	send(t, server, "reply")
	expect(t, client, "reply")
}

// poll lets the runtime collect the events so far.
func poll() { time.Sleep(2 * time.Millisecond) }

func TestConformance(t *testing.T) {
	nettest.TestConn(t, func() (net.Conn, net.Conn, func(), error) {
		server, client := connect(t)
		a := New(server)
		b := New(client)
		return a, b, func() { a.Close(); b.Close() }, nil
	})
}

// Each case has an event arrive where an edge-triggered poller can lose it. What the server sees
// must be what it would see with package net, errors included.
func TestSameAsNet(t *testing.T) {
	for name, prepare := range map[string]func(t *testing.T, server Conn, client *net.TCPConn){
		"input before the reply": func(t *testing.T, server Conn, client *net.TCPConn) {
			send(t, client, "one")
			expect(t, server, "one")
			send(t, client, "two")
			poll()
			send(t, server, "reply")
		},
		"input beyond the buffer": func(t *testing.T, server Conn, client *net.TCPConn) {
			send(t, client, "onetwo")
			expect(t, server, "one")
			send(t, server, "reply")
		},
		"end with the input": func(t *testing.T, server Conn, client *net.TCPConn) {
			send(t, client, "one")
			testkit.Must(t, client.CloseWrite())
			poll()
			expect(t, server, "one")
			send(t, server, "reply")
		},
		"reset with the input": func(t *testing.T, server Conn, client *net.TCPConn) {
			send(t, client, "one")
			testkit.Must(t, client.SetLinger(0), client.Close())
			poll()
			_, _ = server.Read(make([]byte, 8)) // some systems drop the input
		},
		"reset": func(t *testing.T, _ Conn, client *net.TCPConn) { testkit.Must(t, client.SetLinger(0), client.Close()) },
		"end":   func(t *testing.T, _ Conn, client *net.TCPConn) { testkit.Must(t, client.Close()) },
		"close": func(t *testing.T, server Conn, _ *net.TCPConn) { testkit.Must(t, server.Close()) },
		"close during Read": func(_ *testing.T, server Conn, _ *net.TCPConn) {
			time.AfterFunc(time.Millisecond, func() { server.Close() })
		},
		"past deadline with input": func(t *testing.T, server Conn, client *net.TCPConn) {
			send(t, client, "one")
			testkit.Must(t, server.SetDeadline(time.Unix(1, 0)))
		},
		"deadline during Read": func(_ *testing.T, server Conn, _ *net.TCPConn) {
			time.AfterFunc(time.Millisecond, func() { server.SetReadDeadline(time.Unix(1, 0)) })
		},
		"input during a timeout": func(t *testing.T, server Conn, client *net.TCPConn) {
			testkit.Must(t, server.SetReadDeadline(time.Unix(1, 0)))
			send(t, client, "one")
			poll()
			if _, err := server.Read(make([]byte, 8)); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("got %v, want a timeout", err)
			}
			testkit.Must(t, server.SetReadDeadline(time.Now().Add(patience)))
			send(t, server, "reply")
		},
	} {
		t.Run(name, func(t *testing.T) {
			see := func(wrap func(*net.TCPConn) Conn) string {
				plain, client := connect(t)
				server := wrap(plain)
				defer server.Close()
				defer client.Close()
				exchange(t, server, client)
				prepare(t, server, client)
				buf := make([]byte, 8)
				n, err := server.Read(buf)
				_, writeErr := server.Write([]byte("last"))
				return strings.NewReplacer(server.LocalAddr().String(), "server", server.RemoteAddr().String(), "client").
					Replace(fmt.Sprintf("%q, %T %[2]v, %T %[3]v", buf[:n], err, writeErr))
			}
			if got, want := see(New), see(func(c *net.TCPConn) Conn { return c }); got != want {
				t.Errorf("got %s\nwant %s", got, want)
			}
		})
	}
}

// The client does not wait for replies, so its input arrives at any point of the server's loop.
func TestEchoLosesNothing(t *testing.T) {
	server, client := pair(t)
	random := rand.New(rand.NewPCG(1, 2))
	want := make([]byte, 1<<20)
	for i := range want {
		want[i] = byte(random.Uint32())
	}
	go func() {
		_, _ = io.CopyBuffer(server, server, make([]byte, 256))
		server.CloseWrite()
	}()
	go func() {
		for rest := want; len(rest) > 0; {
			n, err := client.Write(rest[:min(len(rest), 1+random.IntN(512))])
			rest = rest[n:]
			if err != nil {
				return
			}
		}
		client.CloseWrite()
	}()
	if got, err := io.ReadAll(client); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d of %d bytes, or others: %v", len(got), len(want), err)
	}
}

func TestBlockedWriteLeavesReadWorking(t *testing.T) {
	server, client := pair(t)
	exchange(t, server, client)
	const size = 32 << 20
	written := make(chan int)
	go func() {
		n, _ := server.Write(make([]byte, size))
		written <- n
	}()
	expect(t, client, "\x00")
	send(t, client, "more")
	expect(t, server, "more")
	testkit.Must(t, server.SetWriteDeadline(time.Unix(1, 0)))
	n := <-written
	testkit.Must(t, server.CloseWrite())
	if rest, err := io.Copy(io.Discard, client); err != nil || int(rest)+1 != n || n == size {
		t.Errorf("Write reported %d bytes, and %d arrived: %v", n, rest+1, err)
	}
}

func TestNoAllocation(t *testing.T) {
	server, client := pair(t)
	buf := make([]byte, 8)
	if n := testing.AllocsPerRun(100, func() {
		_, _ = client.Write(buf)
		_, _ = server.Read(buf)
		_, _ = server.Write(buf)
		_, _ = client.Read(buf)
	}); n > 0 {
		t.Errorf("%v allocations for each request", n)
	}
}

// A peer connection that is given up must discard its unsent calls.
func TestWrappedConnectionCanBeReset(t *testing.T) {
	listener := testkit.Listen(t)
	dialed, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	wrapped := Wrap(dialed)
	peer, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	if tcp, ok := wrapped.(interface{ SetLinger(int) error }); !ok || tcp.SetLinger(0) != nil {
		t.Error("SetLinger is missing or fails")
	}
	wrapped.Close()
	if _, err := peer.Read(make([]byte, 1)); err == nil || errors.Is(err, io.EOF) {
		t.Errorf("the peer reads %v, want a reset", err)
	}
}
