// Package redistest starts a real Redis server, for tests that compare their replies with it.
package redistest

import (
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Start returns the address of a Redis 8.8 without persistence, which stops when the test ends.
// If that version is not on PATH, the test is skipped, or fails in CI.
func Start(t testing.TB) string {
	t.Helper()
	version, _ := exec.CommandContext(t.Context(), "redis-server", "--version").Output()
	if !strings.Contains(string(version), " v=8.8.") {
		if os.Getenv("CI") == "true" {
			t.Fatalf("redis-server 8.8 is not on PATH; found %q", version)
		}
		t.Skip("redis-server 8.8 is not on PATH")
	}
	address := testkit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	cmd := exec.CommandContext(t.Context(), "redis-server", "--bind", "127.0.0.1", "--save", "", "--appendonly", "no")
	cmd.Args = append(cmd.Args, "--port", port, "--dir", t.TempDir())
	testkit.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	testkit.Eventually(t, "Redis to listen", func() bool {
		c, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
		return err == nil && c.Close() == nil
	})
	return address
}
