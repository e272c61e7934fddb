package integration

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster/membership"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// replaceApart gives n3 an empty directory, and starts it where it reaches neither n1 nor n2.
func (r *rollout) replaceApart() *testcluster.Node {
	r.t.Helper()
	r.Kill("n3")
	r.unmount("n3")
	r.Cut([]string{"n3"}, []string{"n1", "n2"})
	return r.start("n3", testcluster.NodeOptions{})
}

// wantOnlyQuotasRefused checks that n is ready, refuses every quota, and counts an ordinary limit.
func (r *rollout) wantOnlyQuotasRefused(n *testcluster.Node, key string) {
	r.t.Helper()
	r.Await(time.Minute, "the node to be ready", func() bool { return n.Readiness().Ready })
	if refused := refusedQuotas(r.t, n); refused != rolloutCustomers {
		r.t.Errorf("%d of %d quota checks are refused", refused, rolloutCustomers)
	}
	for i := range rolloutAttempts + 1 {
		d, err := n.Allow(r.t.Context(), "login", key)
		if err != nil || d.Allowed != (i < rolloutAttempts) {
			r.t.Errorf("login %d: %+v, %v", i, d, err)
		}
	}
}

// wantNoFreshQuota checks the quotas at n again and again, until none is refused.
func (r *rollout) wantNoFreshQuota(n *testcluster.Node) {
	r.t.Helper()
	for end := time.Now().Add(time.Minute); refusedQuotas(r.t, n) > 0; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			r.t.Fatalf("%s still refuses quotas: %+v", n.Name(), n.Readiness())
		}
	}
}

func TestReplacementRefusesQuotasUntilItMeetsASeed(t *testing.T) {
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		n3 := r.replaceApart()
		r.wantOnlyQuotasRefused(n3, "first")
		wantDiagnosis(t, n3.Node, "n3", "empty data directory", "cluster.join")
		if _, err := n3.Adjust(t.Context(), adjustmentOf("plan", "key-0", -10, "-10")); err == nil {
			t.Error("the replacement accepts a subtraction")
		}

		r.Kill("n3")
		r.wantOnlyQuotasRefused(r.start("n3", testcluster.NodeOptions{}), "after a crash")
		r.Stop("n3")
		n3 = r.start("n3", testcluster.NodeOptions{})
		r.wantOnlyQuotasRefused(n3, "after a stop")

		r.Delay(20*time.Millisecond, 0) // so that checks arrive between the steps of the merge
		r.Heal()
		r.wantNoFreshQuota(n3)
		r.wantWhole()
	})
}

// The replacement meets only n1, and some counts are only on n2's disk.
func TestReplacementWaitsForTheMembersThatItsSeedKnows(t *testing.T) {
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		r.Kill("n2")
		n3 := r.replaceApart()
		r.Heal()
		r.Await(time.Minute, "n3 to meet n1", func() bool { return len(n3.Members()) > 1 })
		for range 10 {
			time.Sleep(2 * time.Second)
			if d, _ := n3.AllowN(t.Context(), "plan", "key-0", rolloutQuota); d.Allowed {
				t.Fatal("n3 admits a fresh quota")
			}
		}
		if refusedQuotas(t, n3) == 0 {
			t.Fatal("no count is missing")
		}
	})
}

// An application with the same seeds reaches only the replacement. It knows no more than that does.
func TestReplacementIsNotConvincedByAnUnlistedNode(t *testing.T) {
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		r.Kill("n1")
		r.Kill("n2")
		n3 := r.replaceApart()
		r.Start("app", testcluster.NodeOptions{Join: rolloutNames, Policies: dailyPolicy()})
		time.Sleep(20 * time.Second)
		if len(n3.Members()) != 2 {
			t.Fatalf("n3 has the members %v", n3.Members())
		}
		r.wantOnlyQuotasRefused(n3, "first")
		if _, err := n3.Backup(t.Context(), new(bytes.Buffer)); err == nil {
			t.Error("the replacement makes a backup")
		}
	})
}

func TestReplacementWithStaleSeedsServesOnceTheMembersFindIt(t *testing.T) {
	withRollout(t, testcluster.NodeOptions{}, func(_ *testing.T, r *rollout) {
		r.Kill("n3")
		r.unmount("n3")
		r.wantNoFreshQuota(r.start("n3", testcluster.NodeOptions{Join: []string{"gone"}}))
	})
}

func TestFirstOfThreeServesQuotasOnceASecondStarts(t *testing.T) {
	t.Parallel()
	testcluster.RunWith(t, 0, testcluster.Options{Policies: rolloutPolicies(), Disks: true}, func(t *testing.T, c *testcluster.Cluster) {
		o := testcluster.NodeOptions{Join: rolloutNames}
		n1 := c.Start("n1", o)
		if d, err := n1.Allow(t.Context(), "plan", "key"); d.Allowed || err == nil {
			t.Errorf("n1 alone answers %+v, %v", d, err)
		}
		n2 := c.Start("n2", o)
		c.Await(rolloutPatience, "n2 to be ready", func() bool { return n2.Readiness().Ready })
		spendBeforeRollout(t, n1.Node)

		// The node remembers that it has met a seed.
		c.Stop("n2")
		c.Stop("n1")
		if got := left(t, c.Restart("n1").Node, "plan", "key-0"); got != rolloutQuota-rolloutUsed {
			t.Errorf("%d left after a restart", got)
		}
	})
}

func TestClusterOfOneServesQuotas(t *testing.T) {
	t.Parallel()
	for name, join := range map[string][]string{
		"its own address": {"10.244.0.1:7381"},
		"a name":          {peersName},
		"a load balancer": {clusterIP.String()},
		"the chart":       {peersName, seedName},
	} {
		t.Run(name, func(t *testing.T) {
			inNamespace(t, 1, rolloutPolicies(), func(t *testing.T, ns *namespace) {
				ns.options.Join = join
				ns.giveVolumes("a")
				ns.create("a")
				ns.awaitReady(1, readinessBound, func(p *pod) {
					if d, err := p.Allow(t.Context(), "plan", "key"); !d.Allowed {
						t.Errorf("a ready node answers %+v, %v", d, err)
					}
				})
			})
		})
	}
}

// The second pod finds the first, whose DNS server still has an answer without either of them.
func TestFirstInstallIsReadyOnlyWhenItServesQuotas(t *testing.T) {
	inNamespace(t, 1, rolloutPolicies(), func(t *testing.T, ns *namespace) {
		ns.options.Join = []string{peersName, "10.244.9.9:7381"}
		ns.giveVolumes("a", "b")
		ns.refreshDNS()
		ns.create("a")
		time.Sleep(5 * time.Second)
		for i := range ns.servers {
			ns.servers[i] = &cachingDNS{records: ns.endpoints}
		}
		ns.create("b")

		ns.awaitReady(2, readinessBound, noProbe)
		for _, p := range ns.ready() {
			for i := range 20 {
				if d, err := p.Allow(t.Context(), "plan", fmt.Sprint("key-", i)); !d.Allowed {
					t.Fatalf("%s is ready, and answers %+v, %v", p.name, d, err)
				}
			}
		}
	})
}

// localhost resolves to 127.0.0.1 and ::1, and the node listens on only one of them.
func TestClusterOfOneServesQuotasUnderANameWithBothIPVersions(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	gossip := testkit.FreeAddr(t)
	ctx := membership.WithLookUp(t.Context(), func(context.Context, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()}, nil
	})
	n := testkit.Value(murmurate.Start(ctx, murmurate.Options{
		Gossip: gossip, Peer: "127.0.0.1:0", Join: []string{"localhost"}, DataDir: t.TempDir(), Policies: policies(t, rolloutPolicies()...),
	}))
	defer func() { testkit.Must(t, n.Close(t.Context())) }()
	testkit.Eventually(t, "a quota check to pass", func() bool {
		d, _ := n.Allow(t.Context(), "plan", "key")
		return d.Allowed
	})
}

func TestNewNodeRefusesQuotasWhileItsSeedsMayHideOthers(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*namespace){
		"the name does not resolve": func(ns *namespace) {
			ns.servers[0].expires = time.Now().Add(time.Hour)
			ns.servers[1] = ns.servers[0]
		},
		"the load balancer has a silent pod too": func(ns *namespace) {
			ns.install("silent")[0].host.Pause()
			ns.options.Join = []string{clusterIP.String()}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inNamespace(t, 1, rolloutPolicies(), func(t *testing.T, ns *namespace) {
				ns.giveVolumes("silent", "new")
				prepare(ns)
				p := ns.create("new")
				time.Sleep(2 * time.Minute)
				d, err := p.Allow(t.Context(), "plan", "key")
				if d.Allowed || !strings.Contains(fmt.Sprint(err), "cluster.join") {
					t.Errorf("the node answers %+v, %v", d, err)
				}
			})
		})
	}
}

// A soft quota never denies, so the replacement keeps its usage for the owner.
func TestReplacementBillsSoftQuotas(t *testing.T) {
	t.Parallel()
	withListedPlan(t, 1, roomyPlan(true), func(t *testing.T, c *testcluster.Cluster) {
		chargeCustomer(t, c.Node("n1"), "a", 1000, false)
		c.Stop("n1")
		chargeCustomer(t, startApart(t, c, "n2", "n1"), "a", 600, false)
		chargeCustomer(t, c.Restart("n2"), "a", 30, false)
		c.Restart("n1")
		awaitOneCluster(c)
		wantListed(t, c.Node("n1"), policy.UsageQuery{}, "a:1630?")
	})
}
