package testkit

import (
	"net"
	"testing"
)

// Listen opens a free TCP port on loopback, and closes it at the end of the test.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	Must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// FreeAddr returns a loopback address that is free at the moment. Another process can take
// it at any time, so prefer port 0 if the server can report its address.
func FreeAddr(t testing.TB) string {
	t.Helper()
	l := Listen(t)
	Must(t, l.Close())
	return l.Addr().String()
}
