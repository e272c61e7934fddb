package testkit

import (
	"net"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit/freeport"
)

// Listen opens a free TCP port on loopback, and closes it at the end of the test.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	Must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// FreeAddr returns a loopback address that no other test can get until this one ends. It refuses
// connections until the test starts a server there, and again after that server has stopped.
func FreeAddr(t testing.TB) string {
	t.Helper()
	addr, release, err := freeport.Reserve("127.0.0.1")
	Must(t, err)
	t.Cleanup(release)
	return addr
}
