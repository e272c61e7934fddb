package testcluster_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

func TestReusedAddressMergesNoClusters(t *testing.T) {
	for name, tc := range map[string]struct {
		heir  string
		seeds []int
		after time.Duration
		want  string
	}{
		"another name":    {"s2", []int{9}, 0, "s1 s2"},
		"the same name":   {"n3", []int{9}, 0, "n3 s1"},
		"without seeds":   {"n3", nil, 0, "n3"},
		"after a silence": {"n3", []int{9}, 15 * time.Second, "n3 s1"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "the same name" {
				testkit.FullOnly(t)
			}
			withPods(t, func(t *testing.T, ps *pods) {
				production := ps.startCluster(3)
				if _, err := production[0].SetOverride("api", "k", policy.Override{Blocked: true}, time.Hour); err != nil {
					t.Fatal(err)
				}
				ps.start("s1", 9)
				if tc.after > 0 {
					production[2].host.PowerOff()
				}
				production[2].kill()
				time.Sleep(tc.after)
				heir := ps.start(tc.heir, 3, tc.seeds...)
				ps.start("n4", 4, 1) // gives production something to gossip about
				time.Sleep(12 * time.Second)

				if got := heir.memberNames(); got != tc.want {
					t.Errorf("staging has the members %q, want %q", got, tc.want)
				}
				if got := production[0].memberNames(); strings.Contains(got, "s") {
					t.Errorf("production has the members %q", got)
				}
				if got := ps.admitted("k", heir); got != 100 {
					t.Errorf("staging admits %d calls of a key that production has blocked, want 100", got)
				}
			})
		})
	}
}

// behindEachFirewall runs test with a cluster, and a new node on host 9 whose peer connections
// are filtered. port is the address that the new node should blame.
func behindEachFirewall(t *testing.T, test func(t *testing.T, ps *pods, members []*pod, filtered *pod, port string)) {
	for direction, tc := range map[string]struct {
		blocks func(from, to int) bool
		port   string
	}{
		"inbound":  {func(_, to int) bool { return to == 9 }, "10.0.0.9:7382"},
		"outbound": {func(from, _ int) bool { return from == 9 }, "10.0.0.1:7382"},
		"both":     {func(from, to int) bool { return from == 9 || to == 9 }, "10.0.0.1:7382"},
	} {
		for action, rejects := range map[string]bool{"dropped": false, "rejected": true} {
			t.Run(direction+" "+action, func(t *testing.T) {
				if direction != "inbound" || rejects {
					testkit.FullOnly(t)
				}
				withPods(t, func(t *testing.T, ps *pods) {
					members := ps.startCluster(2)
					ps.firewall.Store(&firewall{tc.blocks, rejects})
					test(t, ps, members, ps.start("a", 9, 1), tc.port)
				})
			})
		}
	}
}

func TestFilteredNodeFoundsNoCluster(t *testing.T) {
	behindEachFirewall(t, func(t *testing.T, ps *pods, members []*pod, filtered *pod, port string) {
		time.Sleep(20 * time.Second)
		if filtered.Readiness().Ready || !strings.Contains(filtered.trouble(), port) {
			t.Errorf("readiness is %+v, want it to blame %s", filtered.Readiness(), port)
		}
		if lines := ps.log.Lines("node=a", "cannot join the cluster", port); len(lines) != 1 {
			t.Errorf("logged %q, want one line about %s", lines, port)
		}
		if got := ps.admitted("k", filtered, members[0]); got != 100 {
			t.Errorf("admitted %d, want 100", got)
		}
		ps.firewall.Store(nil)
		ps.awaitSettled(5*time.Second, filtered)
		if got := ps.admitted("k", filtered); got != 0 {
			t.Errorf("admitted %d more after joining", got)
		}
	})
}

func TestFilteredNodeFoundsOnceTheClusterIsGone(t *testing.T) {
	testkit.FullOnly(t)
	behindEachFirewall(t, func(t *testing.T, ps *pods, members []*pod, filtered *pod, _ string) {
		time.Sleep(5 * time.Second)
		for _, p := range members {
			p.kill()
		}
		ps.awaitSettled(30*time.Second, filtered)
		if got := ps.admitted("k", filtered); got != 100 {
			t.Errorf("admitted %d, want 100", got)
		}
	})
}

// startTogether starts n1, n2 and so on at the same time, with the first three as seeds.
func (ps *pods) startTogether(size int) []*pod {
	all := make([]*pod, size)
	var starting sync.WaitGroup
	for i := range all {
		starting.Go(func() { all[i] = ps.start(fmt.Sprint("n", i+1), i+1, 1, 2, 3) })
	}
	starting.Wait()
	return all
}

// On a slow host, handshakes time out long after gossip has introduced the nodes.
func TestSlowStartFoundsOneCluster(t *testing.T) {
	testkit.FullOnly(t)
	withPods(t, func(t *testing.T, ps *pods) {
		ps.firewall.Store(&firewall{blocks: func(_, _ int) bool { return true }})
		all := ps.startTogether(4)
		time.Sleep(12 * time.Second)
		admitted := ps.admitted("k", all...)
		ps.firewall.Store(nil)
		ps.awaitSettled(10*time.Second, all...)
		admitted += ps.admitted("k", all...)
		if admitted != 100 {
			t.Errorf("admitted %d, want 100", admitted)
		}
	})
}

func TestJoinWaitsForNoDeadMember(t *testing.T) {
	withPods(t, func(_ *testing.T, ps *pods) {
		all := ps.startCluster(5)
		for i := 6; i <= testkit.Pick(t, 6, 8); i++ {
			all[i-5].kill()
			began := time.Now()
			p := ps.start(fmt.Sprint("n", i), i, 1, 2, 3, 4)
			ps.await(3*time.Second-time.Since(began), "the replacement is ready", func() bool { return p.Readiness().Ready })
		}
	})
}
