package integration

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const (
	hourlyLogin = `
- name: login
  limits: [{algorithm: sliding_log, rate: 1/h}]`
	soldPlan = `
- name: plan
  protect: true
  key: [attr:customer]
  limits:
    - {name: month, algorithm: quota, rate: 1000/month}
  tiers:
    by: attr:plan
    sets:
      - {name: pro, limits: [{name: month, algorithm: quota, count: 1000, period: month}]}
      - {name: annual, limits: [{name: month, algorithm: quota, rate: 1000/year}]}
`
	protectedPolicies = hourlyLogin + soldPlan

	planCustomers = 90
	spentLogins   = 30
)

func withoutProtect(text string) string { return strings.ReplaceAll(text, "  protect: true\n", "") }

// planEdit replaces a text wherever it occurs in protectedPolicies.
type planEdit struct {
	old, new string
	fix      string // a part of the advice, if the edit loses counts
}

func (e planEdit) text() string { return strings.ReplaceAll(protectedPolicies, e.old, e.new) }

var renamedLimit = planEdit{"name: month", "name: monthly", "if it is now called monthly, add `counter: month`"}

// losingEdits make some customers start from zero, or fail their checks.
var losingEdits = map[string]planEdit{
	"renamed limit":       renamedLimit,
	"another period":      {"1000/month", "1000/week", "name or counter month, algorithm quota, period month"},
	"30 days":             {"1000/month", "1000/30d", "period month"},
	"another algorithm":   {"quota, rate: 1000/month", "fixed_window, durable: true, rate: 1000/month", "algorithm quota"},
	"a currency":          {"1000/month", "1000/month, unit: usd", "period month"},
	"another counter":     {"1000/month", "1000/month, counter: other", "add `counter: month`"},
	"mistyped policy":     {"name: plan", "name: paln", `name it "plan" again`},
	"file cut short":      {soldPlan, "\n", "put it back"},
	"another key":         {"attr:customer", "attr:customer, attr:plan", "with the former key"},
	"a tier's period":     {"period: month", "period: week", "keep the tier pro"},
	"renamed annual tier": {"name: annual", "name: yearly", "keep the tier annual"},
	"tier's source":       {"attr:plan", "attr:tier", "selected by attr:plan"},
	"unlimited tier":      {"limits: [{name: month, algorithm: quota, count: 1000, period: month}]", "unlimited: true", "soft: true"},
}

// keepingEdits leave every customer's usage as it is.
var keepingEdits = map[string]planEdit{
	"higher count":   {old: "1000", new: "2000"},
	"lower count":    {old: "1000", new: "900"},
	"further limit":  {old: "  tiers:", new: "    - {name: day, algorithm: quota, rate: 5000/day}\n  tiers:"},
	"further tier":   {old: "    sets:", new: "    sets:\n      - {name: staff, unlimited: true}"},
	"further policy": {old: "- name: plan", new: "- {name: other, limits: [{algorithm: quota, rate: 1/day}]}\n- name: plan"},
	"further source": {old: "attr:customer", new: "attr:customer | attr:team"},
	"renamed tier":   {old: "name: pro", new: "name: professional"},
	"time zone":      {old: "1000/month", new: "1000/month, timezone: Asia/Tokyo"},
	"anchor":         {old: "1000/month", new: "1000/month, anchor: 15"},
	"soft":           {old: "1000/month", new: "1000/month, soft: true"},
}

func customerCall(i int, cost int64) policy.Request {
	attributes := map[string]string{"customer": fmt.Sprint("c", i), "plan": []string{"free", "pro", "annual"}[i%3]}
	return policy.Request{Policy: "plan", Attributes: policy.Values{Attrs: attributes}, Cost: cost}
}

func peekAt(customer int) policy.Request {
	r := customerCall(customer, 0)
	r.Peek = true
	return r
}

// runCustomers starts three nodes with disks, on which every customer has used 500.
func runCustomers(t *testing.T, policiesText string, test func(t *testing.T, c *planCluster)) {
	runPlans(t, 3, policiesText, func(t *testing.T, c *planCluster) {
		for i := range planCustomers {
			c.check(customerCall(i, 500), true)
		}
		test(t, c)
	})
}

// customersWith returns how many customers are told, by one node or another, that they have used that much.
func (c *planCluster) customersWith(used int64) (count int) {
	nodes := c.Nodes()
	for i := range planCustomers {
		d, err := nodes[i/3%len(nodes)].Check(c.t.Context(), peekAt(i))
		if err == nil && len(d.Limits) > 0 && d.Limits[0].Limit-d.Limits[0].Remaining == used {
			count++
		}
	}
	return count
}

// deploy gives every running node the policies.
func (c *planCluster) deploy(policiesText string) {
	c.t.Helper()
	set := parsePolicies(c.t, policiesText)
	for _, n := range c.Nodes() {
		testkit.Must(c.t, n.SetPolicies(set))
	}
}

// deployMeaningIt is deploy with any step that the first node asks for. It returns the text with that step.
func (c *planCluster) deployMeaningIt(policiesText string) string {
	c.t.Helper()
	policiesText = withSteps(policiesText, c.first().SetPolicies(parsePolicies(c.t, policiesText)))
	c.deploy(policiesText)
	return policiesText
}

// startWith starts a node that has ended, on its disk.
func (c *planCluster) startWith(name, policiesText string) error {
	o := testcluster.NodeOptions{DataDir: c.Node(name).DataDir(), Policies: parsePolicies(c.t, policiesText).Policies()}
	_, err := c.TryStart(name, o)
	return err
}

func wantProtected(t *testing.T, what string, err error, parts ...string) {
	t.Helper()
	if !errors.Is(err, policy.ErrProtected) {
		t.Fatalf("%s: got %v, want a refusal", what, err)
	}
	wantParts(t, what, err.Error(), append(parts, "without `protect: true`")...)
}

func TestComparisonPredictsWhatCustomersSee(t *testing.T) {
	testkit.FullOnly(t)
	running := withoutProtect(protectedPolicies)
	runCustomers(t, running, func(t *testing.T, c *planCluster) {
		edits := maps.Clone(losingEdits)
		maps.Copy(edits, keepingEdits)
		for name, edit := range edits {
			next := withoutProtect(edit.text())
			diff := diff.Compare(diff.NewOutline(nil, c.first().Policies()), diff.NewOutline(nil, parsePolicies(t, next)))
			if len(diff.Changes) == 0 || diff.LosesDurableCounts() != (edit.fix != "") {
				t.Errorf("%s: %+v", name, diff)
			}

			c.deployMeaningIt(next) // without protection, a step allows anything
			wantValue(t, name+": some customer has lost usage", c.customersWith(500) < planCustomers, diff.LosesDurableCounts())
			c.deploy(running)
			wantValue(t, name+": customers with their usage after the revert", c.customersWith(500), planCustomers)
		}
	})
}

func TestProtectRefusesEditsThatLoseCounts(t *testing.T) {
	runCustomers(t, protectedPolicies, func(t *testing.T, c *planCluster) {
		edits := maps.Clone(losingEdits)
		edits["not durable"] = planEdit{"1000/month", "1000/month, durable: false", "`durable: true`"}
		c.Kill("n3")
		for name, edit := range edits {
			// Removing the protection in the same deploy does not help.
			for _, next := range []string{edit.text(), withoutProtect(edit.text())} {
				wantProtected(t, name, c.first().SetPolicies(parsePolicies(t, next)), "limit month of policy plan", edit.fix)
				wantProtected(t, name+" at the start", c.startWith("n3", next), edit.fix, "start it once with that policy")
			}
		}
		c.Restart("n3")
		time.Sleep(5 * time.Second)
		wantValue(t, "customers with their usage", c.customersWith(500), planCustomers)
	})
}

func TestProtectAllowsEditsThatKeepCounts(t *testing.T) {
	for name, edit := range keepingEdits {
		t.Run(name, func(t *testing.T) {
			if name != "further limit" && name != "time zone" {
				testkit.FullOnly(t)
			}
			runCustomers(t, protectedPolicies, func(t *testing.T, c *planCluster) {
				c.deploy(edit.text())
				for i := range planCustomers {
					c.check(customerCall(i, 1), true)
				}
				wantValue(t, "customers with their usage", c.customersWith(501), planCustomers)
			})
		})
	}
}

func TestProtectAllowsARenameWithTheAdvisedCounter(t *testing.T) {
	testkit.FullOnly(t)
	runCustomers(t, protectedPolicies, func(t *testing.T, c *planCluster) {
		fixed := strings.Replace(renamedLimit.text(), "1000/month", "1000/month, counter: month", 1)
		for _, n := range c.Nodes() {
			c.Stop(n.Name())
			testkit.Must(t, c.startWith(n.Name(), fixed))
			time.Sleep(5 * time.Second)
		}
		wantValue(t, "customers with their usage", c.customersWith(500), planCustomers)
		wantProtected(t, "dropping the counter", c.first().SetPolicies(parsePolicies(t, renamedLimit.text())), "add `counter: month`")
	})
}

// The last node to stop has the only copy of the logins, in a snapshot that a start consumes.
func TestRefusedStartKeepsTheSavedCounters(t *testing.T) {
	runCustomers(t, protectedPolicies, func(t *testing.T, c *planCluster) {
		login := func(i int) policy.Request { return policy.Request{Policy: "login", Key: fmt.Sprint("user", i)} }
		for i := range spentLogins {
			c.check(login(i), true)
		}
		nodes := c.Nodes()
		for _, n := range nodes {
			c.Stop(n.Name())
		}
		for _, n := range slices.Backward(nodes) {
			wantProtected(t, n.Name(), c.startWith(n.Name(), renamedLimit.text()), n.DataDir())
			c.Restart(n.Name())
		}
		time.Sleep(5 * time.Second)

		wantValue(t, "customers with their usage", c.customersWith(500), planCustomers)
		for i := range spentLogins {
			c.check(login(i), false)
		}
	})
}

func TestProtectRefusesAResetOfThePolicy(t *testing.T) {
	runCustomers(t, protectedPolicies, func(t *testing.T, c *planCluster) {
		for _, n := range c.Nodes() {
			wantProtected(t, n.Name(), n.ResetPolicy("plan"), "cannot be undone")
		}
		testkit.Must(t, c.first().ResetPolicy("login"))
		time.Sleep(2 * time.Second)
		wantValue(t, "customers with their usage", c.customersWith(500), planCustomers)

		file := backUp(t, c.first())
		testkit.Value(resetByName(t.Context(), c.first(), "plan", "c0"))
		wantValue(t, "customers after a reset of one", c.customersWith(500), planCustomers-1)

		// The backup guide's way to exactly the counts of a backup.
		c.check(customerCall(1, 100), true)
		c.deploy(withoutProtect(protectedPolicies))
		testkit.Must(t, c.first().ResetPolicy("plan"))
		time.Sleep(2 * time.Second)
		wantValue(t, "customers after the reset", c.customersWith(0), planCustomers)
		c.deploy(protectedPolicies)
		restore(t, c.first(), file)
		time.Sleep(2 * time.Second)
		wantValue(t, "customers after the restore", c.customersWith(500), planCustomers)
	})
}

func TestNodeThatMissedTheDeployCatchesUp(t *testing.T) {
	testkit.FullOnly(t)
	unprotected := withoutProtect(protectedPolicies)
	for way, catchUp := range map[string]func(c *planCluster){
		"start it once with that policy": func(c *planCluster) {
			testkit.Must(c.t, c.startWith("n3", unprotected))
			c.Stop("n3")
		},
		"with an empty data directory": func(c *planCluster) { c.ReplaceDisk("n3") },
	} {
		t.Run(way, func(t *testing.T) {
			runCustomers(t, protectedPolicies, func(t *testing.T, c *planCluster) {
				c.Kill("n3")
				time.Sleep(5 * time.Second)
				c.deploy(unprotected)
				renamed := c.deployMeaningIt(renamedLimit.text())
				for i := range planCustomers {
					c.check(customerCall(i, 7), true)
				}

				wantProtected(t, "the start", c.startWith("n3", renamed), way)
				catchUp(c)
				testkit.Must(t, c.startWith("n3", renamed))
				time.Sleep(5 * time.Second)
				wantValue(t, "customers with their usage since the change", c.customersWith(7), planCustomers)
			})
		})
	}
}

func TestDoctorNamesTheNodesWithoutProtection(t *testing.T) {
	runPlans(t, 3, protectedPolicies, func(t *testing.T, c *planCluster) {
		findings := func() (found []string) {
			time.Sleep(5 * time.Second)
			for _, f := range c.first().Doctor(t.Context()).Findings {
				if f.Check == "protect" || f.Check == "policies" {
					found = append(found, fmt.Sprint(f.Level, " ", f.Check, f.Nodes, strings.HasSuffix(f.Problem, `["plan"]`)))
				}
			}
			return found
		}
		wantValue(t, "findings", fmt.Sprint(findings()), "[]")

		// The policies do not count as different.
		testkit.Must(t, c.Node("n2").SetPolicies(parsePolicies(t, withoutProtect(protectedPolicies))))
		wantValue(t, "findings", fmt.Sprint(findings()), "[note protect[n2] true]")
	})
}
