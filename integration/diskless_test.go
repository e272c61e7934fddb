package integration

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const yieldMessage = "takes the client role"

// company is a cluster of daemons with disks and a quota, and instances of a service that embed a
// node without a disk. All have the policy "login".
type company struct {
	*testcluster.Cluster
	t   *testing.T
	log testkit.Log
	// extra are further policies of all nodes.
	extra []policy.Policy
}

func withCompany(t *testing.T, test func(t *testing.T, c *company), extra ...policy.Policy) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &company{t: t, extra: extra}
		c.Cluster = testcluster.New(t, testcluster.Options{Policies: append(rolloutPolicies()[1:], extra...), Logger: logTo(&c.log)})
		test(t, c)
	})
}

// startDaemons starts nodes with disks. join is nil for all running nodes.
func (c *company) startDaemons(join []string, names ...string) {
	for _, name := range names {
		c.Start(name, testcluster.NodeOptions{DataDir: c.t.TempDir(), Policies: append(rolloutPolicies(), c.extra...), Join: join})
	}
}

func (c *company) startInstances(join []string, names ...string) {
	for _, name := range names {
		c.Start(name, testcluster.NodeOptions{Join: join})
	}
}

// roleOf returns the role that a node shows for itself.
func (c *company) roleOf(name string) cluster.Role {
	members := c.Node(name).Members()
	return members[slices.IndexFunc(members, func(m cluster.MemberStatus) bool { return m.ID == name })].Role
}

func (c *company) awaitRole(within time.Duration, role cluster.Role, names ...string) {
	c.t.Helper()
	c.Await(within, fmt.Sprint(names, " to have the role ", role), func() bool {
		return !slices.ContainsFunc(names, func(name string) bool { return c.roleOf(name) != role })
	})
}

func (c *company) awaitSettled() {
	c.t.Helper()
	c.Await(20*time.Second, "the nodes to settle", func() bool {
		unsettled := func(n *testcluster.Node) bool { return failedCondition(n.Node, "settled") != "" }
		return c.Agree() && c.Connected() && !slices.ContainsFunc(c.Nodes(), unsettled)
	})
}

// spend uses cost of a policy for each of some keys.
func (c *company) spend(at, policyName string, keys int, cost int64) {
	c.t.Helper()
	for i := range keys {
		if d, err := c.Node(at).AllowN(c.t.Context(), policyName, fmt.Sprint("key-", i), cost); err != nil || !d.Allowed {
			c.t.Fatalf("%s at %s, key %d: %+v, %v", policyName, at, i, d, err)
		}
	}
}

func (c *company) spendQuotas(at string) { c.spend(at, "plan", rolloutCustomers, rolloutUsed) }
func (c *company) spendLogins(at string) { c.spend(at, "login", rolloutLogins, rolloutAttempts) }

func (c *company) wantLoginsKept(at string) {
	c.t.Helper()
	for i := range rolloutLogins {
		d, err := c.Node(at).Allow(c.t.Context(), "login", fmt.Sprint("key-", i))
		if err != nil || d.Allowed || !d.Source.Whole() {
			c.t.Fatalf("spent login %d at %s: %+v, %v", i, at, d, err)
		}
	}
}

// bill charges one unit after another to some customers, until the returned function is called. It requires
// that every call is admitted, and in the end that each is counted once.
func (c *company) bill(at string) (stop func()) {
	n := c.Node(at)
	const customers = 40
	calls := 0
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for ; ; calls++ {
			select {
			case <-done:
				return
			case <-time.After(10 * time.Millisecond):
			}
			if d, err := n.Allow(c.t.Context(), "plan", fmt.Sprint("billed-", calls%customers)); err != nil || !d.Allowed {
				c.t.Errorf("call %d of a quota: %+v, %v", calls, d, err)
				return
			}
		}
	})
	halt := sync.OnceFunc(func() {
		close(done)
		running.Wait()
	})
	c.t.Cleanup(halt)
	return func() {
		c.t.Helper()
		halt()
		if calls < customers {
			c.t.Errorf("only %d calls were made", calls)
		}
		for i := range customers {
			used := (calls + customers - 1 - i) / customers
			wantRemaining(c.t, n.Node, "plan", fmt.Sprint("billed-", i), int64(rolloutQuota-used))
		}
	}
}

var (
	threeDaemons   = []string{"n1", "n2", "n3"}
	threeInstances = []string{"app1", "app2", "app3"} // their names win ties between halves
	sixInstances   = []string{"app1", "app2", "app3", "app4", "app5", "app6"}
)

func TestInstancesWithoutDisksLeaveQuotasAlone(t *testing.T) {
	for name, end := range map[string]func(*testcluster.Cluster, string){
		"killed": (*testcluster.Cluster).Kill, "silent": (*testcluster.Cluster).PowerOff, "stopped": (*testcluster.Cluster).Stop,
	} {
		t.Run(name, func(t *testing.T) {
			if name != "silent" {
				testkit.FullOnly(t)
			}
			withCompany(t, func(t *testing.T, c *company) {
				c.startDaemons(nil, threeDaemons...)
				c.awaitSettled()
				c.spendQuotas("n1")
				stop := c.bill("n2")

				c.startInstances(nil, sixInstances...)
				c.awaitRole(2*time.Second, cluster.RoleClient, sixInstances...)
				c.awaitSettled()
				c.spendLogins("app1")
				c.wantLoginsKept("app2")
				if lines := c.log.Lines(yieldMessage); len(lines) != len(sixInstances) {
					t.Errorf("want one line for each instance, got %q", lines)
				}
				if lines := c.log.Lines("level=WARN msg=\"this node"); len(lines) > 0 {
					t.Errorf("got the warnings %q", lines)
				}

				for _, name := range sixInstances {
					end(c.Cluster, name)
				}
				time.Sleep(8 * time.Second)
				stop()
				wantQuotasKept(t, c.Node("n3"))
				c.wantLoginsKept("n1")
			})
		})
	}
}

func TestInstancesHandTheirCountsToLaterDaemons(t *testing.T) {
	testkit.FullOnly(t)
	withCompany(t, func(_ *testing.T, c *company) {
		c.startInstances(nil, threeInstances...)
		c.awaitSettled()
		c.spendLogins("app1")

		c.startDaemons(nil, "n1")
		c.Await(5*time.Second, "n1 to be ready", func() bool { return c.Node("n1").Readiness().Ready })
		stop := c.bill("n1")
		c.startDaemons(nil, "n2", "n3")
		c.awaitRole(2*time.Second, cluster.RoleClient, threeInstances...)
		c.awaitSettled()
		c.wantLoginsKept("app3")
		stop()
	})
}

// The daemons have been down for so long that no instance has met them.
func TestDaemonsReturnToInstancesThatHaveNeverMetThem(t *testing.T) {
	for _, row := range []struct {
		name    string
		end     func(*testcluster.Cluster, string)
		daemons []string
		returns []string
	}{
		{"one was killed", (*testcluster.Cluster).Kill, []string{"n1"}, []string{"n1"}},
		{"three were killed", (*testcluster.Cluster).Kill, threeDaemons, threeDaemons},
		{"three were stopped, and the last returns last", (*testcluster.Cluster).Stop, threeDaemons, threeDaemons},
		{"three were stopped, and the last returns first", (*testcluster.Cluster).Stop, threeDaemons, []string{"n3", "n1", "n2"}},
	} {
		t.Run(row.name, func(t *testing.T) {
			if len(row.daemons) > 1 {
				testkit.FullOnly(t)
			}
			withCompany(t, func(t *testing.T, c *company) {
				everyone := slices.Concat(row.daemons, threeInstances)
				c.startDaemons(everyone, row.daemons...)
				c.startInstances(everyone, "app1") // a new daemon serves quotas once it has met a listed node
				time.Sleep(5 * time.Second)
				c.awaitSettled()
				c.Stop("app1")
				c.spendQuotas("n1")
				for _, name := range row.daemons {
					row.end(c.Cluster, name)
				}

				c.startInstances(everyone, threeInstances...)
				time.Sleep(5 * time.Second)
				c.spendLogins("app1")
				for _, name := range row.returns {
					n := c.Restart(name)
					for range 8 {
						refusedQuotas(t, n) // none may count from zero
						time.Sleep(time.Second)
					}
				}
				if len(row.daemons) == 1 {
					c.awaitMirror()
				} else {
					c.awaitRole(10*time.Second, cluster.RoleClient, threeInstances...)
				}
				c.awaitSettled()
				wantQuotasKept(t, c.Node("n1"))
				c.wantLoginsKept("app2")
			})
		})
	}
}

// startWithoutQuotas starts three daemons that have no durable limit yet, and six instances that own keys.
func (c *company) startWithoutQuotas() {
	for _, name := range threeDaemons {
		c.Start(name, testcluster.NodeOptions{DataDir: c.t.TempDir()})
	}
	c.startInstances(nil, sixInstances...)
	c.awaitSettled()
	c.awaitRole(0, cluster.RoleOwner, sixInstances...)
}

func TestTheFirstQuotaIsAddedByAReload(t *testing.T) {
	testkit.FullOnly(t)
	withCompany(t, func(t *testing.T, c *company) {
		c.startWithoutQuotas()
		c.spendLogins("app1")
		testkit.Must(t, c.Node("n2").SetPolicies(policies(t, rolloutPolicies()...)))
		c.spendQuotas("n2")
		for _, name := range sixInstances {
			c.PowerOff(name)
		}
		stop := c.bill("n2")
		time.Sleep(3 * time.Second)
		stop()
		wantQuotasKept(t, c.Node("n2"))
		c.wantLoginsKept("n1")
	})
}

func TestTheFirstQuotaDoesNotWaitForSilentInstances(t *testing.T) {
	testkit.FullOnly(t)
	withCompany(t, func(t *testing.T, c *company) {
		c.startWithoutQuotas()
		for _, name := range sixInstances {
			c.PowerOff(name)
		}
		testkit.Must(t, c.Node("n2").SetPolicies(policies(t, rolloutPolicies()...)))
		c.spendQuotas("n2")
		wantQuotasKept(t, c.Node("n2"))
	})
}

func TestInstancesOwnKeysAgainWhenTheQuotaIsRemoved(t *testing.T) {
	testkit.FullOnly(t)
	withCompany(t, func(t *testing.T, c *company) {
		c.startDaemons(nil, "n1")
		c.startInstances(nil, threeInstances...)
		c.awaitMirror()
		c.spendLogins("app1")

		for _, step := range []struct {
			policies []policy.Policy
			role     cluster.Role
		}{{rolloutPolicies()[1:], cluster.RoleOwner}, {rolloutPolicies(), cluster.RoleClient}, {rolloutPolicies()[1:], cluster.RoleOwner}} {
			testkit.Must(t, c.Node("n1").SetPolicies(policies(t, step.policies...)))
			if step.role == cluster.RoleClient {
				c.awaitMirror()
			} else {
				c.awaitRole(7*time.Second, step.role, threeInstances...)
			}
			time.Sleep(2 * time.Second)
			c.awaitSettled()
			c.wantLoginsKept("app2")
		}
	})
}

func TestAClientWithQuotasChangesNoRole(t *testing.T) {
	withCompany(t, func(t *testing.T, c *company) {
		c.startInstances(nil, threeInstances...)
		c.Start("billing", testcluster.NodeOptions{Role: cluster.RoleClient, DataDir: t.TempDir(), Policies: rolloutPolicies()})
		time.Sleep(6 * time.Second)
		c.awaitRole(0, cluster.RoleOwner, threeInstances...)
		c.spendLogins("billing")
		c.wantLoginsKept("app1")
	})
}

// admitted returns how many of some calls of one key the instances admit together.
func (c *company) admitted(key string, limit limiter.Limit, calls int) (n int64) {
	for i := range calls {
		if d, _ := c.Node(threeInstances[i%len(threeInstances)]).Take(c.t.Context(), key, limit); d.Allowed {
			n++
		}
	}
	return n
}

func TestInstancesBesideOneDaemonThatComesAndGoes(t *testing.T) {
	testkit.FullOnly(t)
	withCompany(t, func(t *testing.T, c *company) {
		c.startDaemons(nil, "n1")
		c.startInstances(nil, threeInstances...)
		c.awaitMirror()
		c.spendQuotas("n1")

		const count = 120
		limit := hourly(count)
		for _, outage := range []struct {
			name string
			end  func(string)
			down time.Duration
		}{{"stop", c.Stop, 20 * time.Second}, {"crash", c.Kill, time.Minute}, {"power loss", c.PowerOff, time.Minute}} {
			if got := c.admitted(outage.name+" before", limit, 2*count); got != count {
				t.Errorf("before the %s, %d of %d were admitted", outage.name, got, count)
			}
			outage.end("n1")
			time.Sleep(time.Second)

			// The mirror admits the whole limit if it knows that the daemon has ended, and otherwise half.
			if got := c.admitted(outage.name, limit, 2*count); got < count/2 || got > count {
				t.Errorf("after the %s, %d of %d were admitted", outage.name, got, count)
			}
			if got := c.admitted(outage.name+" light", hourly(5), 3); got != 3 {
				t.Errorf("after the %s, a light user got %d of 3", outage.name, got)
			}
			time.Sleep(outage.down)
			c.Restart("n1")
			c.awaitSettled()
			time.Sleep(3 * time.Second)
			wantQuotasKept(t, c.Node("n1"))
			if got := c.admitted(outage.name, limit, 2*count); got > count/2 {
				t.Errorf("after the return from the %s, %d more were admitted", outage.name, got)
			}
		}
		c.awaitMirror()
		if lines := c.log.Lines("owns keys again"); len(lines) > 0 {
			t.Errorf("an instance has given the daemon up: %q", lines)
		}
	})
}

func TestInstancesOwnKeysAgainWhenTheLastDaemonIsGone(t *testing.T) {
	for _, row := range []struct {
		name   string
		end    func(c *company)
		within time.Duration
	}{
		{"stopped", func(c *company) { c.Stop("n1") }, 40 * time.Second},
		{"evicted", func(c *company) {
			c.Kill("n1")
			c.Await(30*time.Second, "the eviction", func() bool { return c.Node("app2").Evict("n1", true) == nil })
		}, 40 * time.Second},
		{"silent", func(c *company) { c.PowerOff("n1") }, cluster.DefaultEvictAfter + 10*time.Second},
	} {
		t.Run(row.name, func(t *testing.T) {
			testkit.FullOnly(t)
			withCompany(t, func(t *testing.T, c *company) {
				c.startDaemons(nil, "n1")
				c.startInstances([]string{"n1", "app1"}, threeInstances...)
				billing := c.Start("billing", testcluster.NodeOptions{Role: cluster.RoleClient, Policies: rolloutPolicies()})
				c.awaitSettled()
				c.spendQuotas("billing")

				row.end(c)
				c.awaitRole(row.within, cluster.RoleOwner, threeInstances...)
				time.Sleep(6 * time.Second)
				wantWholeLogins(t, c.Node("app1"))
				c.spendLogins("app1")
				c.wantLoginsKept("app3")
				if refused := refusedQuotas(t, billing); refused != rolloutCustomers {
					t.Errorf("%d quotas were refused, want all", refused)
				}

				c.Restart("n1")
				c.awaitMirror()
				time.Sleep(6 * time.Second)
				wantQuotasKept(t, billing)
				c.wantLoginsKept("app2")
				for _, line := range c.log.Lines("level=ERROR") {
					if !strings.Contains(line, "node=billing") {
						t.Error(line)
					}
				}
			})
		})
	}
}

func TestDaemonsRestartBesideInstances(t *testing.T) {
	testkit.FullOnly(t)
	withCompany(t, func(t *testing.T, c *company) {
		c.startDaemons(nil, threeDaemons...)
		c.startInstances(nil, threeInstances...)
		c.awaitSettled()
		c.spendQuotas("n1")
		c.spendLogins("app1")
		for _, name := range threeDaemons {
			c.Stop(name)
			c.Restart(name)
			c.awaitSettled()
		}
		c.wantLoginsKept("app2")

		for _, end := range []func(string){c.Stop, c.Kill} {
			for _, name := range threeDaemons {
				end(name)
			}
			time.Sleep(10 * time.Second)
			for _, name := range threeDaemons {
				c.Restart(name)
			}
			time.Sleep(8 * time.Second)
			c.awaitSettled()
			wantQuotasKept(t, c.Node("n2"))
		}
		time.Sleep(time.Minute)
		if lines := c.log.Lines("owns keys again"); len(lines) > 0 {
			t.Errorf("roles have changed: %q", lines)
		}
	})
}
