package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/testkit/testnode"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestBadInputEndsTheConnection(t *testing.T) {
	for _, c := range []struct {
		name, input, want string
		tokens            []string
	}{
		{"many arguments", "*4097\r\n", "invalid multibulk length (a command may have 4096 arguments", nil},
		{"long argument", "*1\r\n$536870912\r\n", "invalid bulk length (a command", nil},
		{"long command", "*999\r\n" + strings.Repeat("$500\r\n"+strings.Repeat("x", 500)+"\r\n", 999), "invalid bulk length (a command", nil},
		{"endless line", strings.Repeat("x", 1<<20), "too big request", nil},
		{"endless length", "*" + strings.Repeat("1", 1<<20), "invalid multibulk length", nil},
		{"endless blank lines", strings.Repeat("\r\n", 1<<20), "too many empty requests", nil},
		{"wrong length", "*1\r\n$2\r\nPING\r\n", "invalid bulk length", nil},
		{"TLS", "\x16\x03\x01", "this port does not use TLS", nil},
		{"arguments before AUTH", "*11\r\n", "invalid multibulk length (before AUTH", []string{"x"}},
		{"bytes before AUTH", strings.Repeat("x", 16<<10), "too big request (before AUTH", []string{"x"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, Options{Tokens: access.ShortForms(nil, c.tokens)}, func(t *testing.T, _ *Server, _ *pipes, p *peer) {
				began := time.Now()
				go io.WriteString(p, c.input)
				p.expectNext("-ERR Protocol error: " + c.want)
				if took := time.Since(began); took > 0 {
					t.Errorf("the error took %v", took)
				}
				p.expectNext("EOF")
			})
		})
	}
}

func TestHTTPRequestsRunNothing(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, _ *Server, l *pipes, p *peer) {
		p.write("POST / HTTP/1.1\r\n\r\nINCR k\r\n")
		p.expectNext("EOF")
		p = l.dial(t)
		p.write("PUT / HTTP/1.1\r\nHost: localhost\r\n\r\nINCR k\r\n")
		p.expectNext("-ERR unknown command", "EOF")
		l.dial(t).expect("get k", "nil")
	})
}

func TestStalledClientsAreClosedAndIdleOnesAreNot(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, _ *Server, l *pipes, idle *peer) {
		for _, char := range encode("incr", "k") {
			idle.write(string(char))
		}
		idle.expectNext(":1")
		idle.expect("multi; incr k", "+OK; +QUEUED")

		slow := l.dial(t)
		began := time.Now()
		slow.write("*1\r\n$100\r\n")
		for range 9 {
			time.Sleep(time.Second)
			slow.write("x")
		}
		slow.expectNext("-ERR Protocol error: timed out")
		if took := time.Since(began); took != stallTimeout {
			t.Errorf("the error took %v", took)
		}

		hoarder := l.dial(t)
		hoarder.expect("multi; del"+strings.Repeat(" k", 1000), "+OK; +QUEUED")
		hoarder.expectNext("-ERR Protocol error: timed out", "EOF")

		time.Sleep(10 * time.Minute)
		idle.expect("exec", "*1 :2")
	})
}

func TestPipelineWrittenBeforeAnyRead(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, _ *Server, _ *pipes, p *peer) {
		const n = 100_000
		p.write(strings.Repeat(encode("incr", "k"), n))
		for i := range n {
			if got := p.read(); got != fmt.Sprint(":", i+1) {
				t.Fatalf("reply %d is %s", i+1, got)
			}
		}
		time.Sleep(2 * writeTimeout)
		p.expect("get k", "$100000")
	})
}

func TestClientThatDoesNotRead(t *testing.T) {
	chunk := encode("echo", strings.Repeat("x", 128<<10))
	t.Run("gets an error after its replies", func(t *testing.T) {
		bubble(t, Options{}, func(t *testing.T, _ *Server, _ *pipes, p *peer) {
			for range 200 {
				p.write(chunk)
			}
			reply := p.read()
			n := 0
			for ; reply[0] == '$'; reply = p.read() {
				n++
			}
			if reply != "-"+string(errUnread) || n != 129 {
				t.Errorf("got %s after %d replies, want an error after 16 MiB", reply, n)
			}
		})
	})
	t.Run("is closed", func(t *testing.T) {
		bubble(t, Options{}, func(_ *testing.T, _ *Server, _ *pipes, p *peer) {
			p.write("ping\r\n")
			time.Sleep(writeTimeout + time.Second)
			p.expectNext("EOF")
		})
	})
	t.Run("leaves room for others", func(t *testing.T) {
		bubble(t, Options{}, func(t *testing.T, s *Server, l *pipes, p *peer) {
			const limit = 1 << 30 // of transfers, without a memory limit
			others := s.options.Budget.Hold(nil)
			defer others.Release()
			others.Run()
			others.Grow(limit - 1<<20)
			for range 100 {
				io.WriteString(p, chunk)
				if held := s.options.Budget.Usage()[1].Bytes; held > limit+1<<20 {
					t.Fatalf("%d bytes are held, want about %d at most", held, limit)
				}
			}
			l.dial(t).expect("multi; incr k; exec", "+OK; +QUEUED; *1 :1")
			others.Grow(1 << 20)
			long := l.dial(t)
			go io.WriteString(long, chunk)
			long.expectNext("-OOM")
		})
	})
}

func TestDrain(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, s *Server, l *pipes, idle *peer) {
		inTransaction := l.dial(t)
		inCommand := l.dial(t)
		inPipeline := l.dial(t)
		inTransaction.expect("multi; incr t", "+OK; +QUEUED")
		inCommand.write("incr")
		synctest.Wait()
		s.Drain()
		for range 3 {
			inPipeline.write("incr p\r\n")
			time.Sleep(drainPause / 2)
		}
		inPipeline.expectNext(":1", ":2", ":3", "EOF")
		idle.expectNext("EOF")
		late := l.dial(t)
		time.Sleep(2 * drainPatience)
		inCommand.write(" c\r\n")
		inCommand.expectNext(":1", "EOF")
		inTransaction.expect("incr t", "+QUEUED")
		inTransaction.expect("exec", "*2 :1 :2")
		inTransaction.expectNext("EOF")

		late.expect("mget t c p", "*3 $2 $1 $3")
		if err := s.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
		late.expectNext("EOF")
	})
}

func TestShutdownEndsAnOpenTransactionAtItsDeadline(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, s *Server, _ *pipes, p *peer) {
		p.expect("multi", "+OK")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Shutdown returned %v", err)
		}
		p.expectNext("EOF")
	})
}

// Over TCP, clients that never pause must have seen the reply to each command that was counted.
func TestShutdownAnswersWhatItCounted(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, murmurate.Options{})
	l := testkit.Listen(t)
	other := testkit.Listen(t)
	s := serve(t, node, l, Options{})
	serve(t, node, other, Options{})
	const clients, depth = 8, 50
	answered := make(chan int)
	for range clients {
		p := dial(t, l.Addr().String())
		p.expect("ping", "+PONG")
		go func() {
			for n := 0; ; {
				io.WriteString(p, strings.Repeat("incr k\r\n", depth))
				for range depth {
					if p.read()[0] != ':' {
						answered <- n
						return
					}
					n++
				}
			}
		}()
	}
	watcher := dial(t, other.Addr().String())
	for deadline := time.Now().Add(patience); len(watcher.do("get k")) < len("$1000") && time.Now().Before(deadline); {
		runtime.Gosched()
	}
	if err := s.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	var total int
	for range clients {
		total += <-answered
	}
	watcher.expect("get k", fmt.Sprint("$", total))
}

func TestTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pair, err := tls.X509KeyPair(testkit.SelfSigned(t))
		if err != nil {
			t.Fatal(err)
		}
		l := newPipes()
		s := serve(t, testnode.Start(t, murmurate.Options{}), tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{pair}}), Options{})
		p := newPeer(t, tls.Client(l.connect(), &tls.Config{InsecureSkipVerify: true}))
		p.write(strings.Repeat("incr k\r\n", 5000))
		if got := p.replies(5000)[4999]; got != ":5000" {
			t.Errorf("got %s", got)
		}
		l.dial(t).expectNext("EOF") // never begins its handshake
		p.expect("incr k", ":5001")
		s.Drain()
		p.expectNext("EOF")
	})
}

type failingListener struct {
	net.Listener
	errs []error
}

func (l *failingListener) Accept() (net.Conn, error) {
	err := l.errs[0]
	l.errs = l.errs[1:]
	return nil, err
}

func TestServeRetriesOnlyTemporaryErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engine := (*node.Node)(testnode.Start(t, murmurate.Options{})).Engine()
		l := &failingListener{newPipes(), []error{&net.DNSError{IsTemporary: true}, io.ErrClosedPipe}}
		if err := New(Options{Engine: engine}).Serve(l); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("Serve returned %v", err)
		}
	})
}
