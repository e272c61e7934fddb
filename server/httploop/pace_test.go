//go:build unix

package httploop

import (
	"io"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The wait is counted in requests, so it does not depend on the speed of the machine.
func TestOtherSocketsDoNotWaitBehindInvalidRequests(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const clients, pipelined, sendAt, mostWaited = 200, 100, 15_000, 128
	peers := testkit.Listen(t)
	sender := dial(t, peers)
	receiver := testkit.Value(peers.Accept())
	defer receiver.Close()

	var served, receivedAt atomic.Int64
	received := make(chan struct{})
	go func() {
		defer close(received)
		receiver.Read(make([]byte, 1))
		receivedAt.Store(served.Load())
	}()
	var arrived atomic.Int64
	flood := make(chan struct{})
	handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if arrived.Add(1) == clients {
			close(flood)
		}
		<-flood
		for began := time.Now(); time.Since(began) < 20*time.Microsecond; { // so that the flood is one on any machine
			w.WriteHeader(http.StatusUnauthorized)
		}
		if served.Add(1) == sendAt {
			io.WriteString(sender, "x")
		}
	})

	poller := sched.NewPoller()
	defer poller.Close()
	queue := overload.NewQueue(overload.QueueOptions{Processors: 1, Deadline: time.Second, MaxWaiting: 1, Poll: poller.Wait})
	l := testkit.Listen(t)
	log := slog.New(slog.DiscardHandler)
	s := New(l, Options{
		HTTP: httpapi.NewServer(handler, log), Limiter: budget.NewConnLimiter(clients, log), Hot: func(string, bool) bool { return true }, Pace: queue.Pace,
	})
	go s.Serve()
	defer s.Close()

	conns := make([]net.Conn, clients)
	for i := range conns {
		conns[i] = dial(t, l)
		io.WriteString(conns[i], strings.Repeat(get, pipelined-1)+with("Connection: close"))
	}
	for _, c := range conns {
		io.Copy(io.Discard, c)
	}
	if served.Load() != clients*pipelined {
		t.Fatalf("served %d requests", served.Load())
	}
	<-received
	if waited := receivedAt.Load() - sendAt; waited > mostWaited {
		t.Errorf("a message waited for %d requests, want at most %d", waited, mostWaited)
	}
}
