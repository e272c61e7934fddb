package faults

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// newCompany starts daemons. They and the instances are built from the commit E2E_COMMIT if that is set.
func newCompany(t *testing.T, config string, daemons ...string) *harness.Company {
	t.Helper()
	testkit.FullOnly(t)
	t.Parallel()
	c := harness.NewCompany(t, config)
	c.DaemonCommit = os.Getenv("E2E_COMMIT")
	c.InstanceCommit = c.DaemonCommit
	c.StartAll(daemons...)
	return c
}

func TestInstancesWithoutDisksLeaveQuotasAlone(t *testing.T) {
	c := newCompany(t, harness.PlanConfig, "n1", "n2", "n3")
	c.ChargeAll(c.Node("n1"))

	stop := c.Bill(c.Daemons())
	c.StartTogether("app1", "app2")
	c.RequireExactLimit("just after the instances started")
	stop()
	c.RequireQuotasKept("while two instances run")
	c.AwaitRoles(c.Instances()...)
	requireListedAsClients(c)
	harness.StdoutOf(t, exec.Command(harness.Program(t), "doctor", "--server", "http://"+c.Node("n1").HTTP))
	c.RequireSteadyRoles()
	spent := spendLogins(c)

	stop = c.Bill(c.Daemons())
	c.Kill(c.Instances()...)
	time.Sleep(time.Second)
	stop()
	c.RequireQuotasKept("after the instances were killed")

	// As voters, six silent instances would leave the daemons without a majority.
	stop = c.Bill(c.Daemons())
	c.StartTogether("app1", "app2", "app3", "app4", "app5", "app6")
	harness.SignalAll(c.Instances(), harness.SigStop)
	time.Sleep(4 * time.Second)
	stop()
	c.RequireQuotasKept("while six instances are silent")

	stop = c.Bill(c.Daemons())
	harness.SignalAll(c.Instances(), harness.SigCont)
	c.AwaitRoles(c.Instances()...)
	awaitWholeLimit(c)
	c.RequireExactLimit("after the silence")
	requireStillSpent(c, spent)
	stop()
	c.RequireQuotasKept("after the silence")
	c.RequireSteadyRoles()
}

func TestAReloadAddsTheFirstQuotaBesideInstances(t *testing.T) {
	const withoutQuota = "policies: [{name: pages, limits: [{algorithm: token_bucket, rate: 100/min}]}]\n"
	c := newCompany(t, withoutQuota, "n1", "n2", "n3")
	c.StartTogether("app1", "app2", "app3", "app4")
	c.AwaitRoles()
	spent := spendLogins(c)
	for _, n := range c.Instances() {
		if n.KeyCount() == 0 {
			t.Fatalf("%s has no counter to hand over", n.Name)
		}
	}

	harness.WriteFile(t, c.ConfigFile, harness.PlanConfig)
	harness.SignalAll(c.Daemons(), syscall.SIGHUP)
	first := c.Node("n1")
	first.Eventually("know the quota", func() bool {
		a, _ := harness.Check(first.HTTP, `{"policy":"plan","key":"early"}`)
		if a.Status >= 500 {
			t.Fatalf("the first check of the quota got %d", a.Status)
		}
		return a.Allowed
	})
	c.ChargeAll(first)
	c.AwaitRoles(c.Instances()...)
	requireStillSpent(c, spent)
	c.RequireExactLimit("after the reload")
	c.RequireSteadyRoles()

	c.Kill(c.Instances()...)
	c.RequireQuotasKept("after the instances were killed")
}

func TestInstancesBesideOneDaemonThatStopsAndCrashes(t *testing.T) {
	c := newCompany(t, harness.PlanConfig, "n1")
	c.ChargeAll(c.Node("n1"))
	c.StartTogether("app1", "app2", "app3")
	c.AwaitMirror()

	for _, outage := range []struct {
		name string
		end  func(...*harness.Node)
	}{{"stop", c.Stop}, {"crash", c.Kill}} {
		c.RequireExactLimit("before the " + outage.name)
		spent := spendLogins(c)
		time.Sleep(time.Second) // the mirror lags by a moment
		outage.end(c.Node("n1"))

		// The mirror counts for all instances meanwhile.
		awaitWholeLimit(c)
		requireStillSpent(c, spent)

		c.Start("n1")
		c.RequireQuotasKept("after the " + outage.name)
		c.AwaitMirror()
		awaitWholeLimit(c)
	}
	c.RequireExactLimit("at the end")
}

// requireListedAsClients requires that "murmurate members" shows each instance as a client.
func requireListedAsClients(c *harness.Company) {
	c.T.Helper()
	for _, n := range c.Instances() {
		testkit.Eventually(c.T, "members to show "+n.Name+" as a client", func() bool {
			var listed harness.ClusterStatus
			harness.Administer(c.Daemons()[0], &listed, "members")
			return listed.IsClient(n.Name)
		})
	}
}

// awaitWholeLimit waits until the instances no longer decide from their shares, after an outage.
func awaitWholeLimit(c *harness.Company) {
	c.T.Helper()
	testkit.Eventually(c.T, "the instances to share their limit again", func() bool {
		return c.Visit("/search", c.NewUser(), 6*len(c.Instances())) == 5
	})
}

// spendLogins has new users use up their logins at the instances, and returns those users.
func spendLogins(c *harness.Company) (users []string) {
	c.T.Helper()
	const limit = 4
	for range 100 {
		user := c.NewUser()
		// No call is denied, so no instance can answer from a cached denial later.
		if admitted := c.Visit("/login", user, limit); admitted != limit {
			c.T.Fatalf("%s got %d of %d logins", user, admitted, limit)
		}
		users = append(users, user)
	}
	return users
}

func requireStillSpent(c *harness.Company, users []string) {
	c.T.Helper()
	for _, user := range users {
		if c.Visit("/login", user, 1) > 0 {
			c.T.Errorf("the logins of %s count from zero", user)
		}
	}
}
