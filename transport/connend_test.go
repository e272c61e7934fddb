package transport

import (
	"errors"
	"net"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestAResetIsAnOrdinaryEndOfAConnection(t *testing.T) {
	listener := testkit.Value(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))
	t.Cleanup(func() { testkit.Must(t, listener.Close()) })
	peer := testkit.Value(new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String()))
	accepted := testkit.Value(listener.Accept())
	t.Cleanup(func() { testkit.Must(t, accepted.Close()) })

	// Without lingering, closing resets the connection, as it does with unread data.
	testkit.Must(t, peer.(*net.TCPConn).SetLinger(0))
	testkit.Must(t, peer.Close())
	if _, err := accepted.Read(make([]byte, 1)); !endedByPeer(err) {
		t.Errorf("%v would be logged", err)
	}
	if endedByPeer(errors.New("malformed frame")) {
		t.Error("a fault of the peer would not be logged")
	}
}
