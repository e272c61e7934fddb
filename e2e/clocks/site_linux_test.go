package clocks

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// config sets only a secret and policies. The callers use "clock" and "calendar" to tell the time.
const config = `
cluster: {secret: "Yk3n8Qw1ZpL5vTb7RxC2mHs9DgJ4uFe6"}
policies:
  - {name: api, limits: [{algorithm: token_bucket, rate: 1000/s}]}
  - {name: brief, limits: [{algorithm: fixed_window, rate: 5/10s}]}
  - {name: daily, limits: [{algorithm: fixed_window, rate: 5/day}]}
  - {name: bucket, limits: [{algorithm: token_bucket, rate: 5/day}]}
  - {name: plan, limits: [{algorithm: quota, rate: 1000000/month}]}
  - {name: clock, limits: [{algorithm: fixed_window, rate: 1000000/day}]}
  - {name: calendar, limits: [{algorithm: quota, rate: 1000000/month}]}
`

// site is the machines of one row. Each has a name, clocks, a gossip address and a disk, which outlive
// its node. Unlike in a harness.Cluster, the nodes can form several clusters.
type site struct {
	*harness.Clocks
	t         *testing.T
	addresses map[string]string
	disks     map[string]string
	// billed is how much each customer has used of the policy "plan".
	billed int64
}

// newSite begins at 03:00 on the second day of a month, so that no day or month ends by chance.
func newSite(t *testing.T) *site {
	s := &site{Clocks: harness.NewClocks(t), t: t, addresses: map[string]string{}, disks: map[string]string{}}
	now := s.Now().UTC()
	s.Pass(time.Date(now.Year(), now.Month()+1, 2, 3, 0, 0, 0, time.UTC).Sub(now))
	return s
}

// address returns the gossip address of a machine.
func (s *site) address(name string) string {
	if s.addresses[name] == "" {
		s.addresses[name] = testkit.FreeAddr(s.t)
	}
	return s.addresses[name]
}

func (s *site) disk(name string) string {
	if s.disks[name] == "" {
		s.disks[name] = s.t.TempDir()
	}
	return s.disks[name]
}

// spawn starts a node with the given seed addresses, and does not wait for it.
func (s *site) spawn(name string, seeds ...string) *harness.Node {
	s.t.Helper()
	setup := harness.Configured(s.t, config)
	setup.Name = name
	setup.Args = append(setup.Args, "--data-dir", s.disk(name), "--gossip", s.address(name))
	if len(seeds) > 0 {
		setup.Args = append(setup.Args, "--join", strings.Join(seeds, ","))
	}
	s.Place(&setup)
	return harness.Spawn(s.t, setup)
}

// start starts a node with the given seed addresses, and waits until it is ready.
func (s *site) start(name string, seeds ...string) *harness.Node {
	s.t.Helper()
	n := s.spawn(name, seeds...)
	n.AwaitReady()
	return n
}

// form starts a cluster of the nodes prefix1, prefix2 and so on. The first has the given seed addresses.
func (s *site) form(prefix string, size int, seeds ...string) []*harness.Node {
	s.t.Helper()
	if len(seeds) > 0 {
		s.stop(s.start(prefix + "1")) // a node on an empty directory would refuse quotas until a seed answers
	}
	nodes := []*harness.Node{s.start(prefix+"1", seeds...)}
	for i := 2; i <= size; i++ {
		nodes = append(nodes, s.start(fmt.Sprint(prefix, i), nodes[0].Gossip))
	}
	s.agree(nodes...)
	return nodes
}

// stop ends nodes with SIGTERM, at the same time.
func (s *site) stop(nodes ...*harness.Node) {
	s.t.Helper()
	harness.SignalAll(nodes, syscall.SIGTERM)
	for _, n := range nodes {
		if code := n.Wait(); code != 0 {
			s.t.Fatalf("%s exited with %d", n.Name, code)
		}
	}
}

// agree waits until the nodes are one cluster, in which owners decide every customer's quota.
func (s *site) agree(nodes ...*harness.Node) {
	s.t.Helper()
	s.eventually(func() error {
		if !harness.Agreed(nodes) {
			return fmt.Errorf("the nodes are not one cluster: %s sees %+v", nodes[0].Name, nodes[0].Status().Members)
		}
		return peekAll(nodes, "plan", wantExact)
	})
}

// eventually fails the test with check's last error unless check returns nil within harness.Patience.
func (s *site) eventually(check func() error) {
	s.t.Helper()
	s.within(harness.Patience, check)
}

func (s *site) within(patience time.Duration, check func() error) {
	s.t.Helper()
	deadline := time.Now().Add(patience)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			s.t.Fatalf("after %v: %v", patience, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// throughout fails the test if check returns an error at any time during d.
func (s *site) throughout(d time.Duration, check func() error) {
	s.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		testkit.Must(s.t, check())
	}
}

// live lets d pass for the nodes, which may be in several clusters. Each timer fires once in a call of
// Pass, so further calls let the nodes do what their first steps have made due.
func (s *site) live(d time.Duration, clusters ...[]*harness.Node) {
	s.t.Helper()
	for _, step := range []time.Duration{d, 2 * time.Minute, 2 * time.Minute} {
		s.Pass(step)
		time.Sleep(time.Second)
		for _, nodes := range clusters {
			s.agree(nodes...)
		}
	}
}

// wantClockError checks that a node's system clock is off by about want, so that a fault has taken effect.
func (s *site) wantClockError(n *harness.Node, want time.Duration) {
	s.t.Helper()
	s.eventually(func() error {
		date := testkit.Value(http.ParseTime(harness.Request(s.t, n.HTTP, http.MethodGet, "/livez").Header.Get("Date")))
		if got := date.Sub(s.Now()); (got - want).Abs() > time.Minute {
			return fmt.Errorf("the system clock of %s is off by %v, want %v", n.Name, got, want)
		}
		return nil
	})
}

// laterSeed returns an address that refuses connections. After a call of open, it leads to a node's gossip
// port, as a load balancer does. So a node with that seed runs apart until then.
func (s *site) laterSeed() (address string, open func(to *harness.Node)) {
	address = testkit.FreeAddr(s.t)
	return address, func(to *harness.Node) {
		listener := testkit.Value(net.Listen("tcp", address))
		var running sync.WaitGroup
		running.Go(func() {
			for {
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				running.Go(func() { forward(conn, to.Gossip) })
			}
		})
		s.t.Cleanup(func() {
			_ = listener.Close()
			running.Wait()
		})
	}
}

// forward connects conn to an address, until either side closes.
func forward(conn net.Conn, address string) {
	defer conn.Close()
	backend, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	var sending sync.WaitGroup
	sending.Go(func() {
		_, _ = io.Copy(backend, conn)
		_ = backend.Close()
	})
	_, _ = io.Copy(conn, backend)
	_ = conn.Close()
	sending.Wait()
}
