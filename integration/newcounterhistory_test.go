package integration

import (
	"bytes"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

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
	testkit.FullOnly(t)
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
