package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// TestDeployRollingRestartBehindHAProxy restarts each node behind deploy/haproxy/haproxy.cfg.
// The nodes have the default deadline. Retries are turned off, so that they cannot hide a
// node that stops too early.
func TestDeployRollingRestartBehindHAProxy(t *testing.T) {
	deployment(t)
	haproxy := find(t, "haproxy")
	var unprivileged []string // as in the packages: root could refuse connections in the kernel
	if os.Geteuid() == 0 {
		unprivileged = []string{find(t, "setpriv"), "--bounding-set", "-all"}
	}
	for _, rate := range []int{2, 2000} {
		t.Run(fmt.Sprint(rate, "_per_second"), func(t *testing.T) {
			t.Parallel()
			base := configured(t, `http: {shutdown_delay: 3s}
policies: [{name: api, limits: [{algorithm: fixed_window, rate: 1000000/24h}]}]`)
			addrs := map[string]string{"n1": testkit.FreeAddr(t), "n2": testkit.FreeAddr(t), "n3": testkit.FreeAddr(t)}
			f := newFleet(t, 3, func(name string) setup {
				return setup{by: unprivileged, args: append(slices.Clone(base.args), "--http", addrs[name])}
			})
			b := startBalancer(t, haproxy, addrs)

			keys := numbered(20)
			stop := sendAtRate(t, rate, func(i int) error {
				a, err := check(b.addr, fmt.Sprintf(`{"policy":"api","key":%q}`, keys[i%len(keys)]))
				if err == nil && !a.Allowed {
					err = fmt.Errorf("status %d from source %s", a.Status, a.Source)
				}
				return err
			})
			began := time.Now()
			f.roll(func(n *node) { b.awaitUp(t, n.name) })
			sent := stop()
			t.Logf("%d requests in %.1f s", sent, time.Since(began).Seconds())
		})
	}
}

// sendAtRate calls send rate times a second until stop is called, which returns the number of calls.
func sendAtRate(t *testing.T, rate int, send func(i int) error) (stop func() int64) {
	var next, sent, failed atomic.Int64
	var senders sync.WaitGroup
	began := time.Now()
	done := make(chan struct{})
	for range 32 {
		senders.Go(func() {
			for {
				i := int(next.Add(1)) - 1
				select {
				case <-done:
					return
				case <-time.After(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(rate)))):
				}
				sent.Add(1)
				if err := send(i); err != nil && failed.Add(1) <= 5 {
					t.Errorf("request %d after %v: %v", i, time.Since(began), err)
				}
			}
		})
	}
	stop = sync.OnceValue(func() int64 {
		close(done)
		senders.Wait()
		return sent.Load()
	})
	t.Cleanup(func() { stop() })
	return stop
}

type balancer struct{ addr, stats string }

func startBalancer(t *testing.T, haproxy string, nodes map[string]string) balancer {
	t.Helper()
	text, err := os.ReadFile("../deploy/haproxy/haproxy.cfg")
	if err != nil {
		t.Fatal(err)
	}
	b := balancer{testkit.FreeAddr(t), testkit.FreeAddr(t)}
	b.start(t, haproxy, text, map[string]string{
		"127.0.0.1:7379": b.addr, "retries 2": "retries 0",
		"10.0.0.1:7380": nodes["n1"], "10.0.0.2:7380": nodes["n2"], "10.0.0.3:7380": nodes["n3"],
	})
	return b
}

// start runs HAProxy in front of n1, n2 and n3, after replacing parts of its configuration.
func (b balancer) start(t *testing.T, haproxy string, text []byte, changes map[string]string) {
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
	runUntilCleanup(t, exec.Command(haproxy, "-db", "-f", file))
	for _, name := range []string{"n1", "n2", "n3"} {
		b.awaitUp(t, name)
	}
}

// awaitUp waits until HAProxy sends requests to the named node.
func (b balancer) awaitUp(t *testing.T, name string) {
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
