package integration

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const (
	strictKeys  = 20
	strictLimit = 60
)

var fiveInstances = sixInstances[:5]

// strictPolicy is a conserved limit that does not refill noticeably during a test.
func strictPolicy() policy.Policy {
	limit := hourly(strictLimit)
	limit.Period = 1000 * time.Hour
	p := named("strict", limit)
	p.OnCut = policy.Conserve
	return p
}

// withStrictCompany is withCompany with the policy "strict" on all nodes.
func withStrictCompany(t *testing.T, test func(t *testing.T, c *company)) {
	t.Helper()
	withCompany(t, test, strictPolicy())
}

// spendAll uses up the logins and the conserved keys, and half of the quotas.
func (c *company) spendAll(at string) {
	c.t.Helper()
	c.spendQuotas("n1")
	c.spendLogins(at)
	time.Sleep(100 * time.Millisecond) // the second copy of an ordinary limit lags by a moment
	c.spend(at, "strict", strictKeys, strictLimit)
}

// wantStrictRefused requires that no running node admits a spent conserved key.
func (c *company) wantStrictRefused() {
	c.t.Helper()
	for _, n := range c.Nodes() {
		c.wantStrictRefusedAt(n.Name())
	}
}

func (c *company) wantStrictRefusedAt(name string) {
	c.t.Helper()
	var calls sync.WaitGroup // a refusal can take until the deadline
	for i := range strictKeys {
		calls.Go(func() {
			if d, _ := c.Node(name).AllowN(c.t.Context(), "strict", fmt.Sprint("key-", i), strictLimit/4); d.Allowed {
				c.t.Errorf("%s admits the spent conserved key %d: %+v", name, i, d)
			}
		})
	}
	calls.Wait()
	if c.t.Failed() {
		c.t.FailNow()
	}
}

// awaitAllKept waits until every node admits the whole limit of new conserved keys. No spent key may pass
// until then, or afterwards.
func (c *company) awaitAllKept(within time.Duration) {
	c.t.Helper()
	fresh := 0
	refusesNewKeys := func(n *testcluster.Node) bool {
		for range strictKeys {
			fresh++
			if d, _ := n.AllowN(c.t.Context(), "strict", fmt.Sprint(time.Now().UnixNano(), "-", fresh), strictLimit); !d.Allowed {
				return true
			}
		}
		return false
	}
	for end := time.Now().Add(within); slices.ContainsFunc(c.Nodes(), refusesNewKeys); time.Sleep(within / 100) {
		c.wantStrictRefused()
		if time.Now().After(end) {
			c.t.Fatalf("new conserved keys are still refused after %v", within)
		}
	}
	c.wantStrictRefused()
	c.awaitSettled()
	for _, n := range c.Nodes() {
		c.wantLoginsKept(n.Name())
	}
}

// awaitMirror waits until all running instances but one are clients, and returns that one.
func (c *company) awaitMirror() string {
	c.t.Helper()
	var members []string
	c.Await(15*time.Second, "all instances but one to be clients", func() bool {
		members = nil
		for _, n := range c.Nodes() {
			if n.Name()[0] == 'a' && c.roleOf(n.Name()) == cluster.RoleOwner {
				members = append(members, n.Name())
			}
		}
		return len(members) == 1
	})
	c.awaitSettled()
	return members[0]
}

// startBesideOneDaemon starts five instances and then a daemon, and returns the instance that is its mirror.
func (c *company) startBesideOneDaemon() string {
	c.startInstances(nil, fiveInstances...)
	c.awaitSettled()
	c.startDaemons(nil, "n1")
	mirror := c.awaitMirror()
	c.spendAll("app1")
	return mirror
}

// deploy replaces the five instances one by one, beginning with first.
func (c *company) deploy(first string) {
	others := slices.DeleteFunc(slices.Clone(fiveInstances), func(name string) bool { return name == first })
	for _, name := range slices.Concat([]string{first}, others) {
		c.Stop(name)
		c.startInstances(nil, name+"-next")
		c.Await(time.Minute, "the new instance to be ready", func() bool { return c.Node(name + "-next").Readiness().Ready })
	}
}

func TestOrdinaryCountsOutlastTheOnlyDaemon(t *testing.T) {
	restart := func(c *company) {
		c.Restart("n1")
		c.awaitAllKept(20 * time.Second)
		wantQuotasKept(c.t, c.Node("n1"))
		c.awaitMirror()
	}
	for name, row := range map[string]struct {
		quick bool
		play  func(c *company, mirror string)
	}{
		"it crashes and returns": {true, func(c *company, _ string) {
			c.Kill("n1")
			time.Sleep(4 * time.Second)
			c.wantStrictRefused()
			c.wantLoginsKept("app3")
			restart(c)
		}},
		"it is removed": {true, func(c *company, _ string) {
			c.Stop("n1")
			c.awaitAllKept(40 * time.Second)
			c.awaitRole(2*time.Second, cluster.RoleOwner, fiveInstances...)
		}},
		"it crashes twice, and returns at once": {false, func(c *company, _ string) {
			for range 2 {
				c.Kill("n1")
				restart(c)
			}
		}},
		"it loses power for a minute": {false, func(c *company, _ string) {
			c.PowerOff("n1")
			time.Sleep(time.Minute)
			restart(c)
		}},
		"it crashes, and returns after the others have given it up": {false, func(c *company, _ string) {
			c.Kill("n1")
			time.Sleep(cluster.DefaultEvictAfter - 5*time.Second)
			c.awaitAllKept(20 * time.Second)
			c.Restart("n1")
			c.awaitMirror()
			c.awaitAllKept(20 * time.Second)
			wantQuotasKept(c.t, c.Node("n1"))
		}},
		"it crashes, and then its mirror does": {false, func(c *company, mirror string) {
			c.Kill("n1")
			time.Sleep(5 * time.Second)
			c.Kill(mirror)
			time.Sleep(5 * time.Second)
			restart(c)
		}},
		"its mirror crashes, and then it does": {false, func(c *company, mirror string) {
			c.Kill(mirror)
			time.Sleep(3 * time.Second)
			c.Kill("n1")
			restart(c)
		}},
		"it crashes just after a deploy": {false, func(c *company, mirror string) {
			c.deploy(mirror)
			c.Kill("n1")
			restart(c)
		}},
		"it crashes just before a deploy": {false, func(c *company, mirror string) {
			c.Kill("n1")
			c.deploy(mirror)
			restart(c)
		}},
		"it is removed just before a deploy": {false, func(c *company, mirror string) {
			c.Stop("n1")
			c.deploy(mirror)
			c.awaitAllKept(time.Minute)
		}},
		"all nodes stop, and it starts alone": {false, func(c *company, _ string) {
			c.Stop("n1")
			for _, name := range fiveInstances {
				c.PowerOff(name)
			}
			c.Restart("n1")
			c.awaitAllKept(5 * time.Second)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if !row.quick {
				testkit.FullOnly(t)
			}
			withStrictCompany(t, func(_ *testing.T, c *company) { row.play(c, c.startBesideOneDaemon()) })
		})
	}
}

func TestOrdinaryCountsOutlastDaemonsThatAreRemovedInTurn(t *testing.T) {
	for _, daemons := range [][]string{threeDaemons, threeDaemons[:2]} {
		t.Run(fmt.Sprint(len(daemons)), func(t *testing.T) {
			testkit.FullOnly(t)
			withStrictCompany(t, func(_ *testing.T, c *company) {
				c.startDaemons(nil, daemons...)
				c.startInstances(nil, threeInstances...)
				c.awaitRole(5*time.Second, cluster.RoleClient, threeInstances...)
				c.awaitSettled()
				c.spendAll("app1")
				for _, name := range daemons {
					c.Stop(name)
				}
				c.awaitAllKept(40 * time.Second)
			})
		})
	}
}

func TestOrdinaryCountsOutlastTwoDaemonsThatCrashInTurn(t *testing.T) {
	// Only n1 is a majority by itself.
	for _, order := range [][]string{{"n2", "n1"}, {"n1", "n2"}} {
		t.Run(order[0], func(t *testing.T) {
			testkit.FullOnly(t)
			withStrictCompany(t, func(t *testing.T, c *company) {
				c.startDaemons(nil, "n1", "n2")
				c.startInstances(nil, threeInstances...)
				c.awaitRole(5*time.Second, cluster.RoleClient, threeInstances...)
				c.awaitSettled()
				c.spendAll("app1")
				for _, name := range order {
					c.Kill(name)
					time.Sleep(20 * time.Second)
				}
				for _, name := range order {
					c.Restart(name)
				}
				c.awaitRole(20*time.Second, cluster.RoleClient, threeInstances...)
				c.awaitAllKept(20 * time.Second)
				wantQuotasKept(t, c.Node("n1"))
			})
		})
	}
}

// The names of the instances sort first, so a mirror with a vote would be a majority by itself.
func TestQuotasDoNotDependOnTheMirror(t *testing.T) {
	testkit.FullOnly(t)
	withStrictCompany(t, func(t *testing.T, c *company) {
		mirror := c.startBesideOneDaemon()
		stop := c.bill("n1")
		for _, end := range []func(string){c.PowerOff, c.Kill, c.Stop} {
			end(mirror)

			began := time.Now()
			if d, err := c.Node("n1").Allow(t.Context(), "plan", "timed"); err != nil || !d.Allowed {
				t.Errorf("a check of a quota: %+v, %v", d, err)
			}
			if took := time.Since(began); took > 50*time.Millisecond {
				t.Errorf("a check of a quota took %v", took)
			}
			time.Sleep(time.Second)
			mirror = c.awaitMirror()
		}
		stop()
		wantQuotasKept(t, c.Node("n1"))
		c.awaitAllKept(time.Second)
	})
}

// The mirror has all partitions, but none of their durable counts.
func TestAMirrorDoesNotStandInForALostDisk(t *testing.T) {
	testkit.FullOnly(t)
	withStrictCompany(t, func(t *testing.T, c *company) {
		c.startBesideOneDaemon()
		c.Kill("n1")
		c.ReplaceDisk("n1")
		n := c.Restart("n1")
		for range 10 {
			time.Sleep(3 * time.Second)
			refusedQuotas(t, n) // none may count from zero
		}
		c.wantStrictRefused()
		c.wantLoginsKept("n1")
	})
}

func TestInstancesDoNotFollowANewOneWhileTheDaemonsHang(t *testing.T) {
	for name, row := range map[string]struct {
		daemons []string
		// apart has the new instance start a cluster before it meets the old ones.
		apart bool
	}{
		"three daemons":            {threeDaemons, false},
		"one daemon":               {threeDaemons[:1], false},
		"it has started by itself": {threeDaemons, true},
	} {
		t.Run(name, func(t *testing.T) {
			if len(row.daemons) == 1 {
				testkit.FullOnly(t)
			}
			withStrictCompany(t, func(t *testing.T, c *company) {
				old := []string{"app1", "app2", "billing"}
				c.startDaemons(nil, row.daemons...)
				c.startInstances(nil, old[:2]...)
				c.Start("billing", testcluster.NodeOptions{Role: cluster.RoleClient})
				c.awaitSettled()
				time.Sleep(2 * time.Second)
				c.spendAll("app1")

				for _, name := range row.daemons {
					c.Pause(name)
				}
				asked := append(slices.Clone(old), "app3")
				if row.apart {
					c.startInstances([]string{}, "app3") // only a node that has run can be cut off
					c.Kill("app3")
					c.Cut([]string{"app3"}, old)
					asked = old
				}
				c.startInstances(slices.Concat(row.daemons, old), "app3")
				c.Await(time.Minute, "app3 to be ready", func() bool { return c.Node("app3").Readiness().Ready })
				c.Heal()
				for range 8 {
					time.Sleep(4 * time.Second)
					for _, name := range asked {
						c.wantStrictRefusedAt(name)
					}
				}
				if !slices.ContainsFunc(c.Node("app1").Members(), func(m cluster.MemberStatus) bool { return m.ID == "app3" }) {
					t.Fatal("app1 has not met app3")
				}

				for _, name := range row.daemons {
					c.Resume(name)
				}
				if len(row.daemons) == 1 {
					c.awaitMirror()
				} else {
					c.awaitRole(30*time.Second, cluster.RoleClient, "app3")
				}
				c.awaitAllKept(20 * time.Second)
				wantQuotasKept(t, c.Node("n1"))
			})
		})
	}
}

// An instance that starts late must not wait for longer than the others, nor make them wait again.
func TestALateInstanceOwnsKeysWithTheOthers(t *testing.T) {
	testkit.FullOnly(t)
	withStrictCompany(t, func(_ *testing.T, c *company) {
		c.startDaemons(nil, threeDaemons...)
		c.startInstances(nil, "app1", "app2")
		c.awaitRole(5*time.Second, cluster.RoleClient, "app1", "app2")
		for _, name := range threeDaemons {
			c.Kill(name)
		}
		time.Sleep(cluster.DefaultEvictAfter / 2)
		c.startInstances(nil, "app3")
		c.awaitRole(10*time.Second, cluster.RoleClient, "app3")
		c.awaitRole(cluster.DefaultEvictAfter/2+10*time.Second, cluster.RoleOwner, threeInstances...)
		time.Sleep(6 * time.Second)
		c.spend("app3", "strict", strictKeys, strictLimit)
		c.wantStrictRefused()
	})
}
