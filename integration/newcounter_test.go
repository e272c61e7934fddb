package integration

import (
	"errors"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// Each edit is tried by a reload of every node, by a restart of the owner, and by the start of a node
// without counts. It is then made with its step, and undone, in one of the ways, which take turns.
func TestNoEditReadmitsASpentQuota(t *testing.T) {
	t.Parallel()
	ways := slices.Sorted(maps.Keys(deployWays))
	for i, edit := range slices.Sorted(maps.Keys(renewingEdits)) {
		way := ways[i%len(ways)]
		t.Run(edit+", "+way, func(t *testing.T) {
			if i%5 != 0 {
				testkit.FullOnly(t)
			}
			before := randomQuotaFile(rand.New(rand.NewPCG(1, xxhash.Sum64String(edit))))
			after := renewingEdits[edit](&before)
			t.Logf("before:%safter:%s", before, after)
			runQuotas(t, before.String(), func(c quotaCluster) {
				c.spend(c.Node("n1"))
				owner, _ := c.byCounts()
				for _, d := range []deployer{c.byReload("n1"), c.byReload("n2"), c.byReload("n3"), c.byRestart("probe", asClient)} {
					wantNewCounterRefusal(c.t, d.node, d.deploy(after.String()))
				}
				c.Kill(owner)
				_, err := c.TryStart(owner, testcluster.NodeOptions{DataDir: c.Node(owner).DataDir(), Policies: parsePolicies(c.t, after.String()).Policies()})
				wantNewCounterRefusal(c.t, "the owner's start", err)
				c.Restart(owner)
				time.Sleep(5 * time.Second)

				c.tryEdit(deployWays[way](c, before.String()), before, after)
			})
		})
	}
}

func (c quotaCluster) tryEdit(d deployer, before, after quotaFile) {
	err := d.deploy(after.String())
	wantNewCounterRefusal(c.t, "the edit", err, "of policy plan")
	c.wantSpent("after the refusal")

	// With the step, the customer is admitted, so the edit does lose the count.
	after.step = stepInRefusal.FindStringSubmatch(err.Error())[1]
	testkit.Must(c.t, d.deploy(after.String()))
	c.spend(c.Node(d.node))

	mistake := after
	mistake.key = "attr:plan"
	if len(parsePolicies(c.t, after.String()).Durable()) > 0 {
		wantNewCounterRefusal(c.t, "a later mistake under the same step", d.deploy(mistake.String()))
	}

	testkit.Must(c.t, d.deploy(before.String()))
	c.wantSpent("after going back")
	time.Sleep(time.Second)
	after.step = ""
	wantNewCounterRefusal(c.t, "the edit again", d.deploy(after.String()))
}

var (
	monthlyFile = quotaFile{policy: "plan", key: "attr:customer", limit: "month", kind: "algorithm: quota, rate: 1/month", beside: secondLimit}
	renamedFile = edited(func(f *quotaFile) { f.limit = "monthly" })(&monthlyFile)
)

func TestEditsThatNeedNoStep(t *testing.T) {
	const dailyQuota = ", {name: day, algorithm: quota, rate: 5/day}"
	before := monthlyFile
	before.beside += dailyQuota
	before.tier, before.tierBy = before.kind, "attr:plan"
	runQuotas(t, before.String(), func(c quotaCluster) {
		c.spend(c.Node("n1"))
		login, _, _ := strings.Cut(before.String(), "- name: plan")
		for name, after := range map[string]string{
			"limit removed":         strings.Replace(before.String(), dailyQuota, "", 1),
			"rate limit in a place": strings.Replace(before.String(), dailyQuota, ", {name: minute, rate: 9/min}", 1),
			"policy removed":        login,
			"other policy instead":  login + "- {name: search, limits: [{rate: 9/min}]}",
			"tier unlimited":        regexp.MustCompile(`name: pro, limits: .*\}\]\}\]`).ReplaceAllString(before.String(), "name: pro, unlimited: true}]"),
			"in memory":             strings.ReplaceAll(before.String(), "1/month", "1/month, durable: false"),
			"renamed with counter":  strings.Replace(strings.ReplaceAll(before.String(), "'month'", "monthly"), "monthly,", "monthly, counter: month,", 1),
			"further quota":         before.String() + "- {name: export, match: {path: /export}, limits: [{algorithm: quota, rate: 1/month}]}",
		} {
			for _, d := range []deployer{c.byReload("n2"), c.byRestart("app", asClient)} {
				if err := errors.Join(d.deploy(after), d.deploy(before.String())); err != nil || after == before.String() {
					c.t.Errorf("%s, at %s: %v", name, d.node, err)
				}
			}
		}
		c.wantSpent("after all edits")
	})
}

func TestLimitWithoutOpenUsageCanBeRenamed(t *testing.T) {
	hourly := func(f quotaFile) string { return strings.Replace(f.String(), "1/month", "1/2m, align: first", 1) }
	runQuotas(t, hourly(monthlyFile), func(c quotaCluster) {
		deploy := func(f quotaFile) (err error) {
			for _, n := range c.Nodes() {
				err = errors.Join(err, n.SetPolicies(parsePolicies(c.t, hourly(f))))
			}
			return err
		}
		f := renamedFile
		testkit.Must(c.t, deploy(f)) // nobody has used it

		c.spend(c.Node("n1"))
		f.key = "attr:account"
		wantNewCounterRefusal(c.t, "in the period", deploy(f))
		time.Sleep(2*time.Minute + time.Second)
		testkit.Must(c.t, deploy(f))

		c.spend(c.Node("n1"))
		f.policy = "billing"
		wantNewCounterRefusal(c.t, "before the reset", deploy(f))
		testkit.Must(c.t, c.Node("n1").ResetPolicy("plan"))
		time.Sleep(2 * time.Second)
		testkit.Must(c.t, c.replace("n1", hourly(f), testcluster.NodeOptions{DataDir: c.Node("n1").DataDir()}))
	})
}

func TestUsageUnderAnOverridesPeriodCounts(t *testing.T) {
	runQuotas(t, monthlyFile.String(), func(c quotaCluster) {
		weekly := limiter.Limit{Name: "month", Algorithm: limiter.Quota, Count: 1, Period: 7 * 24 * time.Hour, Align: limiter.AlignFirst, Durable: true}
		testkit.Value(c.Node("n1").SetOverride("plan", "acme", policy.Override{Limits: []limiter.Limit{weekly}}, 0))
		c.spend(c.Node("n1"))
		wantNewCounterRefusal(c.t, "the rename", c.byReload("n2").deploy(renamedFile.String()))
	})
}

func TestSilentOwnersMayHaveUsage(t *testing.T) {
	testkit.FullOnly(t)
	for name, stop := range map[string]func(*testcluster.Cluster, string){"crash": (*testcluster.Cluster).Kill, "stop": (*testcluster.Cluster).Stop} {
		t.Run(name, func(t *testing.T) {
			runQuotas(t, monthlyFile.String(), func(c quotaCluster) {
				c.spend(c.Node("n1"))
				_, empty := c.byCounts()
				stop(c.Cluster, empty)
				for _, n := range c.Nodes() {
					stop(c.Cluster, n.Name())
				}

				testkit.Must(c.t, c.startAs(empty, renamedFile.String(), testcluster.NodeOptions{DataDir: c.Node(empty).DataDir()}))
				first := c.Node(empty)
				if c.admits(first) || first.Readiness().Ready {
					c.t.Fatal("the first node serves before the others have answered")
				}

				for _, name := range []string{"n1", "n2", "n3"} {
					if name != empty {
						c.Restart(name)
					}
				}
				wantNewCounterRefusal(c.t, "once the others run", c.awaitFailure(first))
				c.wantSpent("after the restart")
				wantNewCounterRefusal(c.t, "the next start", c.replace(empty, renamedFile.String(), testcluster.NodeOptions{DataDir: first.DataDir()}))
			})
		})
	}
}

func (c quotaCluster) awaitFailure(n *testcluster.Node) error {
	select {
	case err := <-n.Failed():
		return err
	case <-time.After(time.Minute):
		return nil
	}
}

func TestUnusedLimitIsRenamedWhileAllNodesAreDown(t *testing.T) {
	runQuotas(t, monthlyFile.String(), func(c quotaCluster) {
		c.Kill("n3")
		wantNewCounterRefusal(c.t, "a reload while n3 is down", c.byReload("n1").deploy(renamedFile.String()), "do not answer: n3")
		c.Kill("n1")
		c.Kill("n2")
		for _, name := range []string{"n1", "n2", "n3"} {
			testkit.Must(c.t, c.startAs(name, renamedFile.String(), testcluster.NodeOptions{DataDir: c.Node(name).DataDir()}))
		}
		c.spend(c.Node("n1"))
		for _, n := range c.Nodes() {
			if !n.Readiness().Ready {
				c.t.Errorf("%s is not ready", n.Name())
			}
		}
	})
}

func TestNodeThatStartsAloneComparesWhenItMeetsTheCluster(t *testing.T) {
	testkit.FullOnly(t)
	runQuotas(t, monthlyFile.String(), func(c quotaCluster) {
		c.spend(c.Node("n1"))
		c.CutZone("far")
		testkit.Must(c.t, c.startAs("n4", renamedFile.String(), testcluster.NodeOptions{Zone: "far"}))

		// A further start proves nothing either.
		same := testcluster.NodeOptions{Zone: "far", DataDir: c.Node("n4").DataDir()}
		testkit.Must(c.t, c.replace("n4", renamedFile.String(), same))
		n4 := c.Node("n4")

		c.Heal()
		wantNewCounterRefusal(c.t, "after the split", c.awaitFailure(n4))
		time.Sleep(5 * time.Second)
		c.wantSpent("after the split")
		if n4.Readiness().Ready {
			c.t.Error("the node is ready")
		}
		wantNewCounterRefusal(c.t, "the next start", c.replace("n4", renamedFile.String(), same))
	})
}

// The client's checks wait for an owner, and reach it together with the question about its policies.
func TestClientAdmitsNothingBeforeItHasCompared(t *testing.T) {
	runQuotas(t, monthlyFile.String(), func(c quotaCluster) {
		c.spend(c.Node("n1"))
		c.Delay(5*time.Millisecond, 0)
		c.CutZone("far")
		testkit.Must(c.t, c.startAs("app", renamedFile.String(), testcluster.NodeOptions{Role: cluster.RoleClient, Zone: "far"}))
		app := c.Node("app")

		c.Heal()
		for giveUp := time.Now().Add(time.Minute); len(app.Failed()) == 0; time.Sleep(2 * time.Millisecond) {
			if c.admits(app) || time.Now().After(giveUp) {
				c.t.Fatal("the client admits the spent quota, or runs on")
			}
		}
	})
}

// The owners only store the counts, and the one member that has the policy has no history.
func TestOwnersRememberTheLimitsOfAClient(t *testing.T) {
	testkit.FullOnly(t)
	runQuotas(t, hourlyLogin, func(c quotaCluster) {
		app := c.byRestart("app", asClient)
		testkit.Must(c.t, app.deploy(monthlyFile.String()))
		c.spend(c.Node("app"))
		c.Stop("app")

		// None of these owners has met the client.
		for _, n := range c.Nodes() {
			testkit.Must(c.t, c.startAs("new-"+n.Name(), hourlyLogin, testcluster.NodeOptions{}))
			c.Stop(n.Name())
		}
		for _, n := range c.Nodes() {
			testkit.Must(c.t, c.replace(n.Name(), hourlyLogin, testcluster.NodeOptions{DataDir: n.DataDir()}))
		}

		otherKey := strings.Replace(monthlyFile.String(), "customer", "account", 1)
		err := app.deploy(otherKey)
		wantNewCounterRefusal(c.t, "another key", err)
		testkit.Must(c.t, app.deploy(withSteps(otherKey, err)))
		testkit.Must(c.t, app.deploy(otherKey)) // the step has done its work
		testkit.Must(c.t, app.deploy(monthlyFile.String()))
		if c.admits(c.Node("app")) {
			c.t.Error("the quota is not spent after going back")
		}
	})
}

func TestOtherServicesJoinWithTheirOwnQuotas(t *testing.T) {
	runQuotas(t, monthlyFile.String(), func(c quotaCluster) {
		c.spend(c.Node("n1"))
		const exports = "\n- name: exports\n  key: [attr:customer]\n  limits: [{name: month, algorithm: quota, rate: 50/month}]"
		testkit.Must(c.t, c.startAs("exporter", exports, asClient), c.startAs("store", exports, testcluster.NodeOptions{}))

		// Each service goes on deploying as before.
		testkit.Must(c.t, c.replace("exporter", exports, asClient), c.startAs("n4", monthlyFile.String(), testcluster.NodeOptions{}))
		testkit.Must(c.t, c.byReload("n1").deploy(monthlyFile.String()+"- {name: more, limits: [{algorithm: quota, rate: 50/month}]}"))
	})
}

func TestProtectHoldsOnANodeWithANewDirectory(t *testing.T) {
	protected := strings.Replace(monthlyFile.String(), "- name: plan\n", "- name: plan\n  protect: true\n", 1)
	runQuotas(t, protected, func(c quotaCluster) {
		wantProtected(c.t, "the start", c.startAs("n4", renamedFile.String(), testcluster.NodeOptions{}))
	})
}
