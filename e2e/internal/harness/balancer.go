package harness

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Balancer is HAProxy in front of the nodes n1, n2 and n3.
type Balancer struct{ Addr, stats string }

// NewBalancer reserves the addresses of a balancer.
func NewBalancer(t *testing.T) Balancer {
	return Balancer{Addr: testkit.FreeAddr(t), stats: testkit.FreeAddr(t)}
}

// Start runs HAProxy in front of n1, n2 and n3, after replacing parts of its configuration.
func (b Balancer) Start(t *testing.T, haproxy string, text []byte, changes map[string]string) {
	t.Helper()
	for from, to := range changes {
		if !bytes.Contains(text, []byte(from)) {
			t.Fatalf("haproxy.cfg does not contain %q", from)
		}
		text = bytes.ReplaceAll(text, []byte(from), []byte(to))
	}
	text = fmt.Appendf(text, "\nfrontend stats\n    mode http\n    bind %s\n    stats uri /\nglobal\n    maxconn 1000\n", b.stats)
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	RunUntilCleanup(t, exec.Command(haproxy, "-db", "-f", file))
	for _, name := range []string{"n1", "n2", "n3"} {
		b.AwaitUp(t, name)
	}
}

// AwaitUp waits until HAProxy sends requests to the named node.
func (b Balancer) AwaitUp(t *testing.T, name string) {
	t.Helper()
	testkit.Eventually(t, "haproxy to use "+name, func() bool {
		response, err := http.Get("http://" + b.stats + "/;csv")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		var page bytes.Buffer
		page.ReadFrom(response.Body)
		for line := range strings.Lines(page.String()) {
			if strings.HasPrefix(line, "murmurate,"+name+",") {
				return strings.Contains(line, ",UP,")
			}
		}
		return false
	})
}
