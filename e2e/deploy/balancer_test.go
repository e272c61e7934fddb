package deploy

import (
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// TestDeployRollingRestartBehindHAProxy restarts each node behind deploy/haproxy/haproxy.cfg.
// The nodes have the default deadline. Retries are turned off, so that they cannot hide a
// node that stops too early.
func TestDeployRollingRestartBehindHAProxy(t *testing.T) {
	harness.Deployment(t)
	haproxy := harness.Find(t, "haproxy")
	var unprivileged []string // as in the packages: root could refuse connections in the kernel
	if os.Geteuid() == 0 {
		unprivileged = []string{harness.Find(t, "setpriv"), "--bounding-set", "-all"}
	}
	for _, rate := range []int{2, 2000} {
		t.Run(fmt.Sprint(rate, "_per_second"), func(t *testing.T) {
			t.Parallel()
			const config = `http: {shutdown_delay: 3s}
policies: [{name: api, limits: [{algorithm: fixed_window, rate: 1000000/24h}]}]`
			addrs := map[string]string{"n1": testkit.FreeAddr(t), "n2": testkit.FreeAddr(t), "n3": testkit.FreeAddr(t)}
			f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Config: config, Each: func(s *harness.Setup) {
				s.Wrapper = unprivileged
				s.Args = append(s.Args, "--http", addrs[s.Name])
			}})
			b := startBalancer(t, haproxy, addrs)

			keys := harness.NumberedKeys(20)
			var sent atomic.Int64
			stop := harness.SendAtRate(t, rate, func(i int) error {
				sent.Add(1)
				a, err := harness.Check(b.Addr, fmt.Sprintf(`{"policy":"api","key":%q}`, keys[i%len(keys)]))
				if err == nil && !a.Allowed {
					err = fmt.Errorf("status %d from source %s", a.Status, a.Source)
				}
				return err
			})
			began := time.Now()
			f.Roll(func(n *harness.Node) { b.AwaitUp(t, n.Name) })
			stop()
			t.Logf("%d requests in %.1f s", sent.Load(), time.Since(began).Seconds())
		})
	}
}

func startBalancer(t *testing.T, haproxy string, nodes map[string]string) harness.Balancer {
	t.Helper()
	text, err := os.ReadFile("../../deploy/haproxy/haproxy.cfg")
	if err != nil {
		t.Fatal(err)
	}
	b := harness.NewBalancer(t)
	b.Start(t, haproxy, text, map[string]string{
		"127.0.0.1:7379": b.Addr, "retries 2": "retries 0",
		"10.0.0.1:7380": nodes["n1"], "10.0.0.2:7380": nodes["n2"], "10.0.0.3:7380": nodes["n3"],
	})
	return b
}
