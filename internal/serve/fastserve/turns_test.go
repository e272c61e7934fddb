//go:build unix

package fastserve

import (
	"io"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/serve/connlimit"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The wait is counted in requests, so it does not depend on the speed of the machine.
func TestOtherSocketsDoNotWaitBehindAFlood(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const clients, pipelined, sendAt = 100, 100, 500
	peers := testkit.Listen(t)
	sender := dial(t, peers)
	receiver, err := peers.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer receiver.Close()

	var served, receivedAt atomic.Int64
	received := make(chan struct{})
	go func() {
		defer close(received)
		receiver.Read(make([]byte, 1))
		receivedAt.Store(served.Load())
	}()
	flood := make(chan struct{})
	handler := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		<-flood
		if served.Add(1) == sendAt {
			io.WriteString(sender, "x")
		}
	})
	l := testkit.Listen(t)
	log := slog.New(slog.DiscardHandler)
	s := New(l, Options{HTTP: httpapi.NewServer(handler, log), Limiter: connlimit.New(clients, log), Hot: func(string, bool) bool { return true }})
	go s.Serve()
	defer s.Close()

	conns := make([]net.Conn, clients)
	for i := range conns {
		conns[i] = dial(t, l)
		io.WriteString(conns[i], strings.Repeat(get, pipelined-1)+with("Connection: close"))
	}
	close(flood)
	for _, c := range conns {
		io.Copy(io.Discard, c)
	}
	if served.Load() != clients*pipelined {
		t.Fatalf("served %d requests", served.Load())
	}
	<-received
	if waited := receivedAt.Load() - sendAt; waited > 4*perTurn {
		t.Errorf("a message waited for %d requests", waited)
	}
}

func TestATurnWaitsForRoom(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for _, c := range []struct {
		deadline, answerAfter, wantWait time.Duration
		answered, wantSize              int64
	}{
		{50 * time.Millisecond, 10 * time.Millisecond, 10 * time.Millisecond, 10, 10},
		{50 * time.Millisecond, 10 * time.Millisecond, 10 * time.Millisecond, 40, 32},
		{time.Millisecond, 10 * time.Millisecond, 10 * time.Millisecond, 10, 10},
		{50 * time.Millisecond, 10 * time.Millisecond, maxDelay, 7, 128},
		{50 * time.Millisecond, time.Hour, maxDelay, 1, 128},
		{500 * time.Millisecond, time.Hour, 0, 1, 32},
	} {
		turns := newTurns(c.deadline)
		turns.close()
		synctest.Test(t, func(t *testing.T) {
			turns.active.Store(128)
			defer time.AfterFunc(c.answerAfter, func() { turns.done(int(c.answered-1) * bytesPerRequest) }).Stop()
			began := time.Now()
			if size := turns.awaitRoom(); size != c.wantSize || (time.Since(began)-c.wantWait).Abs() > time.Millisecond {
				t.Errorf("%+v: a turn of %d after %v", c, size, time.Since(began))
			}
		})
	}
}
