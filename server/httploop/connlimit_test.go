package httploop_test

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/server/httploop"
)

const (
	limit = 4
	get   = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"
)

// serve starts a capped server on a network in memory, and returns a function that connects to it.
func serve(t *testing.T, log io.Writer, fast bool) (dial func() net.Conn) {
	network := memnet.New(1)
	listener, err := network.Host(netip.MustParseAddr("10.0.0.1")).Listen(80)
	if err != nil {
		t.Fatal(err)
	}
	handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		time.Sleep(10 * time.Millisecond)
	})
	logger := slog.New(slog.NewTextHandler(log, nil))
	patient := httpapi.NewServer(handler, logger) // so that only the limiter closes connections
	patient.ReadHeaderTimeout = time.Hour
	patient.ReadTimeout = time.Hour
	patient.WriteTimeout = time.Hour
	patient.IdleTimeout = time.Hour
	server := httploop.New(listener, httploop.Options{
		HTTP: patient, Limiter: budget.NewConnLimiter(limit, logger),
		Hot: func(string, bool) bool { return fast },
	})
	go server.Serve()
	t.Cleanup(func() { server.Close(); time.Sleep(time.Minute) })
	client := network.Host(netip.MustParseAddr("10.0.0.2"))
	return func() net.Conn {
		conn, err := client.DialContext(t.Context(), "tcp", listener.Addr().String())
		if err != nil {
			panic(err)
		}
		return conn
	}
}

// onBothPaths runs test with requests that take the fast path, and with requests that do not.
func onBothPaths(t *testing.T, test func(t *testing.T, fast bool)) {
	for _, fast := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) { test(t, fast) })
	}
}

func roundTrip(conn net.Conn, within time.Duration) (*http.Response, error) {
	conn.SetDeadline(time.Now().Add(within))
	io.WriteString(conn, get)
	return http.ReadResponse(bufio.NewReader(conn), nil)
}

func TestNewConnectionReplacesTheOldestStalledOne(t *testing.T) {
	for sent, within := range map[string]time.Duration{
		"":         time.Second / 2,
		get:        time.Second / 2,
		"GET / HT": time.Second / 2,
		"PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\n{": 3 * time.Second,
	} {
		onBothPaths(t, func(t *testing.T, fast bool) {
			var log strings.Builder
			dial := serve(t, &log, fast)
			var stalled []net.Conn
			for range limit {
				conn := dial()
				io.WriteString(conn, sent)
				stalled = append(stalled, conn)
				time.Sleep(time.Millisecond)
			}
			if _, err := roundTrip(dial(), within); err != nil {
				t.Errorf("after %q: %v", sent, err)
			}
			for i, conn := range stalled {
				conn.SetDeadline(time.Now().Add(time.Minute))
				if _, err := io.ReadAll(conn); (err == nil) != (i == 0) {
					t.Errorf("after %q: reading connection %d: %v; want only the first closed", sent, i, err)
				}
			}
			if strings.Count(log.String(), "connection limit reached") != 1 {
				t.Errorf("log: %s", &log)
			}
		})
	}
}

func TestBusyClientsTakeTurnsWithoutErrors(t *testing.T) {
	onBothPaths(t, func(t *testing.T, fast bool) {
		dial := serve(t, io.Discard, fast)
		var clients sync.WaitGroup
		for range 3 * limit {
			clients.Go(func() {
				conn := dial()
				for range 200 {
					resp, err := roundTrip(conn, time.Second)
					if err != nil {
						t.Error(err)
						break
					}
					if resp.Close {
						conn.Close()
						conn = dial()
					}
				}
				conn.Close()
			})
		}
		clients.Wait()
	})
}
