//go:build full

package upgrade

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// workingTree is the commit that stands for this version.
const workingTree = ""

// TestDeployUpgradeBesideInstancesWithoutDisks upgrades a cluster that daemons share with the instances of a service.
func TestDeployUpgradeBesideInstancesWithoutDisks(t *testing.T) {
	harness.Deployment(t)

	t.Run("daemons first", func(t *testing.T) {
		t.Parallel()
		u := newSharedUpgrade(t)
		u.rollDaemons(workingTree)
		u.requireQuietEpochs()
		u.rollInstances()
		u.requireUpgraded()
	})

	t.Run("instances first, and a rollback of the daemons", func(t *testing.T) {
		t.Parallel()
		u := newSharedUpgrade(t)
		u.rollInstances()
		u.requireQuietEpochs()
		u.rollDaemons(workingTree)
		u.requireUpgraded()

		// The instances stay clients, so the older daemons refuse nothing.
		u.rollDaemons(harness.LastRelease)
		u.requireUpgraded()

		// Instances that start now do not learn of the quota, and own keys as in the last release.
		u.Stop(u.Instances()...)
		u.StartTogether("app1", "app2")
		u.AwaitRoles()
		u.requireNoWorse("after the instances restarted")
		u.requireQuietEpochs()
	})
}

// sharedUpgrade is a company that has started with the last release.
type sharedUpgrade struct {
	*harness.Company
	// refusedAtFirst is how many customers get 503 with the last release alone.
	refusedAtFirst int
}

func newSharedUpgrade(t *testing.T) *sharedUpgrade {
	u := &sharedUpgrade{Company: harness.NewCompany(t, harness.PlanConfig, "MURMURATE_LOG_LEVEL=debug")}
	u.DaemonCommit = harness.LastRelease
	u.InstanceCommit = harness.LastRelease
	u.StartAll("n1", "n2", "n3")
	u.ChargeAll(u.Node("n1"))
	u.StartTogether("app1", "app2")
	u.AwaitRoles()
	u.requireQuietEpochs()

	u.refusedAtFirst = u.RefusedQuotas(u.Node("n1"))
	t.Logf("with the last release alone, %d of %d customers get 503", u.refusedAtFirst, harness.Customers)
	if u.refusedAtFirst == 0 {
		t.Fatal("the instances own no quota")
	}
	return u
}

func (u *sharedUpgrade) rollDaemons(commit string) {
	u.DaemonCommit = commit
	for _, n := range u.Daemons() {
		u.replace(n)
	}
}

func (u *sharedUpgrade) rollInstances() {
	u.InstanceCommit = workingTree
	for _, n := range u.Instances() {
		u.replace(n)
	}
}

// replace restarts a node. It then requires one cluster, in which callers fare no worse than before.
func (u *sharedUpgrade) replace(old *harness.Node) {
	u.T.Helper()
	stopBilling := func() {}
	if u.allAreClients() && slices.Contains(u.Daemons(), old) {
		stopBilling = u.Bill(harness.Without(u.Daemons(), old))
	}
	u.Stop(old)
	u.Start(old.Name)
	u.AwaitRoles(u.expectedClients()...)
	stopBilling()
	u.requireNoWorse("after " + old.Name + " was replaced")
}

// requireNoWorse requires that no count is lost, that limits are exact, and that no more customers are
// refused than with the last release alone.
func (u *sharedUpgrade) requireNoWorse(when string) {
	t := u.T
	t.Helper()
	mostRefused := u.refusedAtFirst
	if u.allAreClients() {
		mostRefused = 0
	}
	refused := u.RefusedQuotas(u.Daemons()[0])
	t.Logf("%s, %d customers get 503", when, refused)
	if refused > mostRefused {
		t.Errorf("want at most %d refusals", mostRefused)
	}
	u.RequireExactLimit(when)
	if t.Failed() {
		t.FailNow()
	}
}

// expectedClients returns the instances of this version that run beside a daemon of this version, or have done so.
func (u *sharedUpgrade) expectedClients() (clients []*harness.Node) {
	hasNewDaemon := false
	for _, n := range u.Daemons() {
		hasNewDaemon = hasNewDaemon || n.Cmd.Path == harness.Program(u.T)
	}
	for _, n := range u.Instances() {
		isNew := n.Cmd.Path == harness.BuildService(u.T, "limitservice", workingTree)
		if (isNew && hasNewDaemon) || strings.Contains(n.Output(), harness.YieldMessage) {
			clients = append(clients, n)
		}
	}
	return clients
}

func (u *sharedUpgrade) allAreClients() bool { return len(u.expectedClients()) == len(u.Instances()) }

// requireUpgraded requires that the instances are clients, and that every quota is whole.
func (u *sharedUpgrade) requireUpgraded() {
	u.T.Helper()
	u.AwaitRoles(u.Instances()...)
	u.RequireQuotasKept("with all instances as clients")
	u.requireQuietEpochs()
	u.RequireSteadyRoles()
}

// requireQuietEpochs requires that the members soon stop changing their configuration.
func (u *sharedUpgrade) requireQuietEpochs() {
	u.T.Helper()
	const quiet = 2 * time.Second
	n := u.Daemons()[0]
	epochs := func() int { return strings.Count(n.Output(), "members agreed on a new epoch") }
	if epochs() == 0 {
		u.T.Fatalf("%s does not log its epochs", n.Name)
	}
	n.Eventually("keep one epoch", func() bool {
		before := epochs()
		time.Sleep(quiet)
		return epochs() == before
	})
}
