package integration

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/internal/node/datadir"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

var stepInRefusal = regexp.MustCompile("`(start_over: [^`]+)` in policy ([^ ]+)")

// withSteps writes into a list of policies what the refusal says, if err is one.
func withSteps(policiesText string, err error) string {
	for _, match := range stepInRefusal.FindAllStringSubmatch(fmt.Sprint(err), -1) {
		name := "- name: " + match[2] + "\n"
		policiesText = strings.Replace(policiesText, name, name+"  "+match[1]+"\n", 1)
	}
	return policiesText
}

// setPolicyMeaningIt gives n one policy, with the step that n asks for, if any.
func setPolicyMeaningIt(t *testing.T, n *testcluster.Node, p policy.Policy) {
	t.Helper()
	err := n.SetPolicies(policies(t, p))
	if match := stepInRefusal.FindStringSubmatch(fmt.Sprint(err)); match != nil {
		p.StartOver = strings.TrimPrefix(match[1], "start_over: ")
		err = n.SetPolicies(policies(t, p))
	}
	testkit.Must(t, err)
}

func wantNewCounterRefusal(t *testing.T, what string, err error, parts ...string) {
	t.Helper()
	if !errors.Is(err, policy.ErrNewCounter) || !stepInRefusal.MatchString(err.Error()) {
		t.Fatalf("%s: got %v, want a refusal with a step", what, err)
	}
	wantParts(t, what, err.Error(), parts...)
}

// quotaFile is a file in which customers have a quota of 1, beside a rate limit for other requests.
type quotaFile struct {
	policy, key string
	// limit is the quota's name, and kind its other settings.
	limit, kind string
	// beside is a further limit of the policy, and tier the kind of the quota in the customers' tier.
	beside, tier, tierBy string
	step                 string
}

func (f quotaFile) String() string {
	quota := func(kind string) string { return fmt.Sprintf("{name: '%s', %s}", f.limit, kind) }
	text := "\n- name: login\n  match: {path: /login}\n  limits: [{rate: 5/min}]\n- name: " + f.policy + "\n"
	if f.step != "" {
		text += "  " + f.step + "\n"
	}
	text += fmt.Sprintf("  match: {path: /api}\n  key: [%s]\n  limits: [%s]\n", f.key, quota(f.kind)+f.beside)
	if f.tier != "" {
		text += fmt.Sprintf("  tiers: {by: '%s', sets: [{name: pro, limits: [%s]}]}\n", f.tierBy, quota(f.tier))
	}
	return text
}

func pickOne[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func randomQuotaFile(random *rand.Rand) quotaFile {
	return quotaFile{
		policy: "plan", tierBy: "attr:plan",
		key:   pickOne(random, "attr:customer", "attr:customer | ip", "attr:customer, attr:region"),
		limit: pickOne(random, "", "included"),
		kind: pickOne(random, "algorithm: quota, rate: 1/month", "algorithm: quota, rate: 1/lifetime",
			"algorithm: fixed_window, durable: true, rate: 1/30d, align: first"),
	}
}

const (
	yearlyQuota = "algorithm: quota, rate: 1/year"
	secondLimit = ", {name: burst, algorithm: token_bucket, rate: 100/s}"
)

// renewingEdits has every kind of edit of a policy that certainly gives its keys new counters. Each may
// first adapt the file before the edit, and then returns the one after it.
var renewingEdits = map[string]func(f *quotaFile) quotaFile{
	"limit renamed": func(f *quotaFile) (g quotaFile) { f.limit = "included"; g = *f; g.limit = "allowance"; return g },
	"limit unnamed": func(f *quotaFile) (g quotaFile) { f.limit = "included"; g = *f; g.limit = ""; return g },
	"limit named for a second": func(f *quotaFile) (g quotaFile) {
		f.limit = ""
		g = *f
		g.limit, g.beside = "included", secondLimit
		return g
	},
	"counter set":       edited(func(f *quotaFile) { f.kind += ", counter: other" }),
	"policy renamed":    edited(func(f *quotaFile) { f.policy = "billing" }),
	"attribute renamed": edited(func(f *quotaFile) { f.key = strings.Replace(f.key, "customer", "account", 1) }),
	"part added to key": edited(func(f *quotaFile) { f.key += ", attr:plan" }),
	"source put first":  edited(func(f *quotaFile) { f.key = "attr:account | " + f.key }),
	"period":            edited(func(f *quotaFile) { f.kind = yearlyQuota }),
	"period and name":   edited(func(f *quotaFile) { f.kind, f.limit = yearlyQuota, "year" }),
	"algorithm":         edited(func(f *quotaFile) { f.kind = "algorithm: fixed_window, durable: true, rate: 1/month" }),
	"rate limit":        edited(func(f *quotaFile) { f.kind = "algorithm: sliding_window, rate: 1/24h" }),
	"renamed in memory": edited(func(f *quotaFile) {
		f.limit = "allowance"
		f.kind = strings.Replace(f.kind, " durable: true,", "", 1) + ", durable: false"
	}),
	"tier's period":     func(f *quotaFile) (g quotaFile) { f.tier = f.kind; g = *f; g.tier = yearlyQuota; return g },
	"tier removed":      func(f *quotaFile) (g quotaFile) { g = *f; f.tier = yearlyQuota; return g },
	"tier's source":     func(f *quotaFile) (g quotaFile) { f.tier = yearlyQuota; g = *f; g.tierBy = "attr:tier"; return g },
	"policy and key":    edited(func(f *quotaFile) { f.policy, f.key = "billing", "attr:account" }),
	"policy and period": edited(func(f *quotaFile) { f.policy, f.kind = "billing", yearlyQuota }),
	"policy and more":   edited(func(f *quotaFile) { f.policy, f.limit, f.beside = "billing", "allowance", secondLimit }),
}

func edited(change func(*quotaFile)) func(*quotaFile) quotaFile {
	return func(f *quotaFile) quotaFile {
		g := *f
		change(&g)
		return g
	}
}

// quotaCluster has one customer, so that at least one of its three owners has no counts.
type quotaCluster struct {
	*testcluster.Cluster
	t *testing.T
}

// runQuotas starts three nodes with disks.
func runQuotas(t *testing.T, policiesText string, test func(c quotaCluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := testcluster.Options{Disks: true, Policies: parsePolicies(t, policiesText).Policies()}
		test(quotaCluster{startSettled(t, 3, o), t})
	})
}

// admits reports whether the node admits the customer.
func (c quotaCluster) admits(n *testcluster.Node) bool {
	attributes := map[string]string{"customer": "acme", "account": "acme", "region": "eu", "plan": "pro"}
	d, err := n.Check(c.t.Context(), policy.Request{Attributes: policy.Values{RequestPath: "/api", Attrs: attributes}})
	return err == nil && d.Allowed
}

func (c quotaCluster) spend(n *testcluster.Node) {
	c.t.Helper()
	if !c.admits(n) || c.admits(n) {
		c.t.Fatalf("%s does not admit the customer exactly once", n.Name())
	}
}

func (c quotaCluster) wantSpent(when string) {
	c.t.Helper()
	for _, n := range c.Nodes() {
		if c.admits(n) {
			c.t.Fatalf("%s, %s admits the spent quota", when, n.Name())
		}
	}
}

// startAs starts a node with the policies, and lets the cluster settle.
func (c quotaCluster) startAs(name, policiesText string, o testcluster.NodeOptions) error {
	o.Policies = parsePolicies(c.t, policiesText).Policies()
	_, err := c.TryStart(name, o)
	time.Sleep(5 * time.Second)
	return err
}

// replace stops the node if it runs, and starts it with the policies.
func (c quotaCluster) replace(name, policiesText string, o testcluster.NodeOptions) error {
	if n := c.Node(name); n != nil && n.Running() {
		c.Stop(name)
	}
	return c.startAs(name, policiesText, o)
}

// byCounts returns the name of a node that has the customer's count, and of one that has none.
func (c quotaCluster) byCounts() (with, without string) {
	for _, n := range c.Nodes() {
		if n.Status().OwnedKeys > 0 {
			with = n.Name()
		} else if storedCounters(c.t, n.DataDir()) == 0 {
			without = n.Name()
		}
	}
	if with == "" || without == "" {
		c.t.Fatalf("%q has the count, and %q has none", with, without)
	}
	return with, without
}

// storedCounters returns the number of durable counters in a directory that is in use.
func storedCounters(t *testing.T, dir string) int {
	twin := filepath.Join(t.TempDir(), "data")
	testkit.Must(t, os.CopyFS(twin, os.DirFS(dir)))
	d := testkit.Value(datadir.Open(twin, clustertypes.NewClockFrom(time.Now), slog.New(slog.DiscardHandler)))
	testkit.Must(t, d.Close(t.Context()))
	return d.Stored()
}

// deployer gives one node a list of policies.
type deployer struct {
	node   string
	deploy func(policiesText string) error
}

func (c quotaCluster) byReload(name string) deployer {
	return deployer{name, func(text string) error { return c.Node(name).SetPolicies(parsePolicies(c.t, text)) }}
}

func (c quotaCluster) byRestart(name string, o testcluster.NodeOptions) deployer {
	return deployer{name, func(text string) error { return c.replace(name, text, o) }}
}

var asClient = testcluster.NodeOptions{Role: cluster.RoleClient}

// deployWays are given a cluster with a spent quota, and its policies.
var deployWays = map[string]func(c quotaCluster, running string) deployer{
	"reload of the owner": func(c quotaCluster, _ string) deployer {
		owner, _ := c.byCounts()
		return c.byReload(owner)
	},
	"restart of the owner": func(c quotaCluster, _ string) deployer {
		owner, _ := c.byCounts()
		c.Kill(owner)
		return c.byRestart(owner, testcluster.NodeOptions{DataDir: c.Node(owner).DataDir()})
	},
	"restart after a handoff": func(c quotaCluster, _ string) deployer {
		owner, _ := c.byCounts()
		return c.byRestart(owner, testcluster.NodeOptions{DataDir: c.Node(owner).DataDir()})
	},
	"reload without counts": func(c quotaCluster, _ string) deployer {
		_, other := c.byCounts()
		return c.byReload(other)
	},
	"restart without counts": func(c quotaCluster, _ string) deployer {
		_, other := c.byCounts()
		return c.byRestart(other, testcluster.NodeOptions{DataDir: c.Node(other).DataDir()})
	},
	"start with a new directory": func(c quotaCluster, _ string) deployer { return c.byRestart("n4", testcluster.NodeOptions{}) },
	"start of a client":          func(c quotaCluster, _ string) deployer { return c.byRestart("app", asClient) },
	"reload of a client": func(c quotaCluster, running string) deployer {
		testkit.Must(c.t, c.startAs("app", running, asClient))
		return c.byReload("app")
	},
}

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

// withoutQuota is monthlyFile after the removal of its quota.
var withoutQuota = strings.Replace(monthlyFile.String(), "{name: 'month', algorithm: quota, rate: 1/month}, ", "", 1)

func (c quotaCluster) reloadAll(policiesText string) {
	c.t.Helper()
	for _, n := range c.Nodes() {
		testkit.Must(c.t, c.byReload(n.Name()).deploy(policiesText))
	}
	time.Sleep(time.Second)
}

// restartedNode is a cluster of one, which is restarted for each deploy.
type restartedNode struct {
	t   *testing.T
	dir string
	*murmurate.Node
}

func runRestarted(t *testing.T, test func(n *restartedNode)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := &restartedNode{t: t, dir: t.TempDir()}
		defer n.stop()
		test(n)
	})
}

func (n *restartedNode) stop() {
	if n.Node != nil {
		testkit.Must(n.t, n.Close(n.t.Context()))
	}
}

// deploy starts the node without a configuration if policiesText is empty.
func (n *restartedNode) deploy(policiesText string) (err error) {
	n.stop()
	o := murmurate.Options{Alone: true, DataDir: n.dir, Logger: slog.New(slog.DiscardHandler)}
	if policiesText != "" {
		o.Policies = parsePolicies(n.t, policiesText)
	}
	n.Node, err = murmurate.Start(n.t.Context(), o)
	return err
}

// wantAdmitted deploys the policies, and checks the customer once.
func (n *restartedNode) wantAdmitted(policiesText string, want bool) {
	n.t.Helper()
	testkit.Must(n.t, n.deploy(policiesText))
	attributes := map[string]string{"customer": "acme", "account": "acme", "region": "eu", "plan": "pro"}
	d, err := n.Check(n.t.Context(), policy.Request{Attributes: policy.Values{RequestPath: "/api", Attrs: attributes}})
	if err != nil || d.Allowed != want {
		n.t.Fatalf("admitted: %t, %v; want %t", d.Allowed, err, want)
	}
}

func TestStartWithoutPoliciesAllowsNoEdit(t *testing.T) {
	t.Parallel()
	for edit, apply := range renewingEdits {
		t.Run(edit, func(t *testing.T) {
			before := randomQuotaFile(rand.New(rand.NewPCG(2, xxhash.Sum64String(edit))))
			after := apply(&before).String()
			runRestarted(t, func(n *restartedNode) {
				n.wantAdmitted(before.String(), true)
				testkit.Must(n.t, n.deploy(""), n.deploy(hourlyLogin))
				err := n.deploy(after)
				wantNewCounterRefusal(n.t, "the edit", err, "of policy plan")
				n.wantAdmitted(withSteps(after, err), true)
				testkit.Must(n.t, n.deploy(after)) // the step has done its work
				n.wantAdmitted(before.String(), false)
			})
		})
	}
}

func TestRemovedQuotaStaysOnRecord(t *testing.T) {
	runQuotas(t, monthlyFile.String(), func(c quotaCluster) {
		c.spend(c.Node("n1"))
		c.reloadAll(withoutQuota)
		const exports = "- {name: exports, match: {path: /export}, key: [attr:customer], limits: [{algorithm: quota, rate: 50/month}]}"
		c.reloadAll(withoutQuota + exports)

		var err error
		renamed := renamedFile.String() + exports
		for _, d := range []deployer{c.byReload("n1"), c.byReload("n2"), c.byReload("n3"), c.byRestart("app", asClient)} {
			err = d.deploy(renamed)
			wantNewCounterRefusal(c.t, d.node, err, "counter: month")
		}
		c.reloadAll(withSteps(renamed, err))
		c.spend(c.Node("n1"))

		c.reloadAll(monthlyFile.String())
		c.wantSpent("after going back")
		wantNewCounterRefusal(c.t, "the edit again", c.byReload("n1").deploy(renamed))

		// To repeat the edit with its step is no undo, so the way back stays free.
		c.reloadAll(withSteps(renamed, err))
		c.reloadAll(monthlyFile.String())
	})
}

func TestOwnersRememberWhatAClientHasRemoved(t *testing.T) {
	t.Parallel()
	withDay := func(text string) string {
		return strings.Replace(text, "100/s}", "100/s}, {name: day, algorithm: quota, rate: 5/day}", 1)
	}
	for name, remove := range map[string]func(c quotaCluster) error{
		"reload":         func(c quotaCluster) error { return c.byReload("app").deploy(withDay(withoutQuota)) },
		"restart":        func(c quotaCluster) error { return c.replace("app", withDay(withoutQuota), asClient) },
		"the last quota": func(c quotaCluster) error { return c.byReload("app").deploy(withoutQuota) },
	} {
		t.Run(name, func(t *testing.T) {
			runQuotas(t, hourlyLogin, func(c quotaCluster) {
				testkit.Must(c.t, c.startAs("app", withDay(monthlyFile.String()), asClient))
				c.spend(c.Node("app"))
				testkit.Must(c.t, remove(c))
				time.Sleep(time.Second)
				wantNewCounterRefusal(c.t, "the new name", c.replace("app", withDay(renamedFile.String()), asClient))
			})
		})
	}
}

func TestEarlierCountersMatterOnlyInTheirPeriod(t *testing.T) {
	named := func(name string) string {
		return strings.NewReplacer("'month'", name, "1/month", "1/2m, align: first").Replace(monthlyFile.String())
	}
	runRestarted(t, func(n *restartedNode) {
		testkit.Must(n.t, n.deploy(named("unused")))
		n.wantAdmitted(named("first"), true)
		testkit.Must(n.t, n.deploy(withoutQuota))
		time.Sleep(2*time.Minute + time.Second)
		testkit.Must(n.t, n.deploy(named("brief")), n.deploy(named("second")))
		n.wantAdmitted(named("third"), true)
		for _, name := range []string{"unused", "first", "brief"} {
			wantNewCounterRefusal(n.t, "going back to "+name, n.deploy(named(name)))
		}
	})
}

func TestRefusalNamesTheSettingToPutBack(t *testing.T) {
	t.Parallel()
	calendar := monthlyFile.String()
	first := strings.Replace(calendar, "1/month", "1/month, align: first", 1)
	keyless := strings.Replace(calendar, "  key: [attr:customer]\n", "", 1)
	for advice, files := range map[string][2]string{
		"period month, align calendar": {calendar, first},
		"align first":                  {first, calendar},
		"the policy had no `key`":      {keyless, calendar},
	} {
		t.Run(advice, func(t *testing.T) {
			runRestarted(t, func(n *restartedNode) {
				testkit.Must(n.t, n.deploy(files[0]))
				testkit.Value(n.Allow(n.t.Context(), "plan", "acme"))
				wantNewCounterRefusal(n.t, "the edit", n.deploy(files[1]), advice)
			})
		})
	}
}

func TestRestoreWarnsOfAnotherKey(t *testing.T) {
	t.Parallel()
	withKey := func(key string) string { return strings.Replace(monthlyFile.String(), "attr:customer", key, 1) }
	for name, c := range map[string]struct{ then, now, warning string }{
		"the same":       {"attr:customer", "attr:customer", ""},
		"further source": {"attr:customer", "attr:customer | ip", ""},
		"renamed":        {"attr:customer", "attr:cust", `the key ["attr:customer"]`},
		"added":          {"", "attr:customer", "no `key`"},
	} {
		t.Run(name, func(t *testing.T) {
			runRestarted(t, func(n *restartedNode) {
				testkit.Must(n.t, n.deploy(withKey(c.then)))
				testkit.Value(n.Allow(n.t.Context(), "plan", "acme"))
				var file bytes.Buffer
				testkit.Value(n.Backup(n.t.Context(), &file))

				n.dir = n.t.TempDir()
				testkit.Must(n.t, n.deploy(withKey(c.now)))
				report := testkit.Value(n.Restore(n.t.Context(), &file, murmurate.RestoreOptions{}))
				if got := strings.Join(report.Warnings, "\n"); !strings.Contains(got, c.warning) || (got == "") != (c.warning == "") {
					n.t.Errorf("warnings %q, want %q", got, c.warning)
				}
			})
		})
	}
}
