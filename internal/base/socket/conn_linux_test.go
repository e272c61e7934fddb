//go:build amd64 || arm64

package socket

import (
	"net"
	"os"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// fastPair is pair for a test that needs the fast path.
func fastPair(t *testing.T) (*conn, *net.TCPConn) {
	t.Helper()
	server, client := pair(t)
	c, fast := server.(*conn)
	if !fast {
		if os.Getenv("CI") == "true" {
			t.Fatal("the fast path is off")
		}
		t.Skip("this kernel's TCP_INQ does not report the end of a stream")
	}
	return c, client
}

func TestWaitsFirstOnlyAfterAReply(t *testing.T) {
	server, client := fastPair(t)
	exchange(t, server, client)
	if !server.mayWait() {
		t.Error("after a reply, Read would make a system call that fails")
	}
	testkit.Must(t, server.SetReadDeadline(time.Now().Add(shortDeadline/2)))
	if server.mayWait() {
		t.Error("with a short deadline, Read could time out on input that has arrived")
	}
	testkit.Must(t, server.SetReadDeadline(time.Now().Add(patience)))
	send(t, client, "request")
	expect(t, server, "request")
	if server.mayWait() {
		t.Error("without a reply, Read could miss a reset")
	}
}
