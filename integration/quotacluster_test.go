package integration

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/store"
	"github.com/murmurate/murmurate/internal/testkit"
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
	d := testkit.Value(store.OpenDir(twin, cluster.NewClockFrom(time.Now), slog.New(slog.DiscardHandler)))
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
