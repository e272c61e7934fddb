//go:build amd64 || arm64

package socket

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// missDeadline sets a deadline, and returns only when it has passed, as in a process that was throttled.
func missDeadline(t *testing.T, set func(time.Time) error) {
	t.Helper()
	const allowed = 500 * time.Millisecond
	testkit.Must(t, set(time.Now().Add(allowed)))
	time.Sleep(allowed + 100*time.Millisecond)
}

func wantTimeout(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want a timeout", err)
	}
}

func TestMissedDeadline(t *testing.T) {
	read := func(c Conn) error {
		_, err := c.Read(make([]byte, 1))
		return err
	}
	for name, play := range map[string]func(t *testing.T, server, client Conn){
		"loses no input that is waiting": func(t *testing.T, server, client Conn) {
			send(t, client, "request")
			missDeadline(t, server.SetDeadline)
			expect(t, server, "request")
			send(t, server, "reply")
			expect(t, client, "reply")
			exchange(t, server, client) // a handshake needs more than what was waiting
		},
		"starts again only once": func(t *testing.T, server, client Conn) {
			send(t, client, "a")
			missDeadline(t, server.SetReadDeadline)
			expect(t, server, "a")
			wantTimeout(t, read(server))
			send(t, client, "b")
			poll()
			wantTimeout(t, read(server))
		},
		"ends a silent peer's time": func(t *testing.T, server, _ Conn) {
			missDeadline(t, server.SetReadDeadline)
			if server.(*conn).readDeadline.restart(os.ErrDeadlineExceeded) {
				t.Error("the deadline has started again, although no input is waiting")
			}
			wantTimeout(t, read(server))
		},
		"does not undo an interrupt": func(t *testing.T, server, client Conn) {
			send(t, client, "request")
			missDeadline(t, server.SetDeadline)
			testkit.Must(t, server.SetDeadline(time.Unix(1, 0)))
			wantTimeout(t, read(server))
			_, err := server.Write([]byte("reply"))
			wantTimeout(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server, client := fastPair(t)
			exchange(t, server, client)
			play(t, server, client)
		})
	}
}
