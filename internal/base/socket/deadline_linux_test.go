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

// afterRestart calls f each time that the deadline has started again.
func afterRestart(d *deadline, f func()) {
	apply := d.apply
	d.apply = func(t time.Time) error {
		defer f()
		return apply(t)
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
			// The deadline is set from within the read, so the read has begun in time on any machine.
			c := server.(*conn)
			next := c.next
			c.next = func() (error, bool) {
				c.next = next
				testkit.Must(t, server.SetReadDeadline(time.Now().Add(200*time.Millisecond)))
				afterRestart(&c.readDeadline, func() {
					t.Error("the deadline has started again, although the peer had its time and sent nothing")
				})
				return next()
			}
			wantTimeout(t, read(server))
		},
		"gives the peer time for a read that begins late": func(t *testing.T, server, client Conn) {
			missDeadline(t, server.SetReadDeadline)
			afterRestart(&server.(*conn).readDeadline, func() { send(t, client, "next step") })
			expect(t, server, "next step")
		},
		"gives the peer time for a write that fills the socket late": func(t *testing.T, server, _ Conn) {
			// As after a pause: the deadline has passed, but its timer has yet to fire.
			const allowed = 200 * time.Millisecond
			c := server.(*conn)
			c.writeDeadline.at = time.Now()
			c.writeDeadline.spare = time.Hour
			restarts := 0
			c.writeDeadline.apply = func(time.Time) error {
				restarts++
				return c.Conn.SetWriteDeadline(time.Now().Add(allowed))
			}
			tooMuch := make([]byte, 64<<20)
			testkit.Must(t, c.Conn.SetWriteDeadline(time.Now().Add(allowed)))

			_, err := server.Write(tooMuch)
			wantTimeout(t, err)
			if restarts != 1 {
				t.Errorf("the deadline has started again %d times, want once", restarts)
			}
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
