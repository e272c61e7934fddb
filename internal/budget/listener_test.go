package budget

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestListenerReplacesOnlyIdleConnections(t *testing.T) {
	t.Parallel()
	socket := testkit.Listen(t)
	l := Listen(socket, 2, slog.New(slog.DiscardHandler))
	accepted := make(chan *conn)
	go func() {
		defer close(accepted)
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			accepted <- c.(*conn)
		}
	}()
	defer func() { l.Close(); <-accepted }()
	dial := func() net.Conn {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		c.SetDeadline(time.Now().Add(30 * time.Second))
		return c
	}
	expectClosed := func(name string, c net.Conn) {
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("the %s connection: got %v, want EOF", name, err)
		}
	}

	idleClient := dial()
	idle := <-accepted
	_ = dial()
	busy := <-accepted
	idle.permit.Active(time.Now().Add(time.Hour))
	busy.permit.Active(time.Now().Add(time.Hour))
	expectClosed("surplus", dial())

	idle.permit.Active(time.Now().Add(-time.Minute))
	busy.permit.Active(time.Now().Add(-time.Hour))
	busy.Write([]byte("reply"))
	_ = dial()
	next := <-accepted
	expectClosed("idle", idleClient)
	if open, dropped := l.Stats(); open != 2 || dropped != 2 {
		t.Errorf("%d open and %d dropped, want 2 and 2", open, dropped)
	}
	busy.Close()
	next.Close()
	if open, _ := l.Stats(); open != 0 {
		t.Errorf("%d open after Close", open)
	}
}
