// Package acceptance_test checks what a cluster must do in ordinary trouble:
// crashes, new names, stalls, splits, slow networks and lost disks. It runs on
// virtual time with default settings; the scenarios that e2e/faults also runs on
// real processes are defined in internal/testkit/acceptance.
//
// The tests observe only what callers and operators see, so they hold for any
// implementation of the cluster. Each one logs what it measured.
//
// Expensive tests need -long.
package acceptance_test

import (
	"flag"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
	"github.com/murmurate/murmurate/testcluster"
)

var long = flag.Bool("long", false, "also run the tests that take minutes")

func TestMain(m *testing.M) {
	flag.Parse()
	if !*long { // the largest clusters need the memory
		testkit.TuneForClusters()
	}
	testkit.Main(m)
}

// expensive skips a test unless -long is set.
func expensive(t *testing.T) {
	t.Helper()
	if !*long {
		t.Skip("needs -long; see the job acceptance in e2e/long/jobs")
	}
}

// slow skips a test that takes seconds if -short is set.
func slow(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("takes seconds")
	}
}

// trial is one test's cluster.
type trial struct {
	*testcluster.Cluster
	*acceptance.Trial
	t           *testing.T
	clockOffset time.Duration // of the node acceptance.Skewed
}

// run runs test on virtual time with the nodes n1 to nN. The
// policies default to daily and login. Afterwards the cluster must serve again.
func run(t *testing.T, size int, o testcluster.Options, test func(c *trial)) {
	t.Helper()
	t.Parallel()
	measure(t, size, o, test)
}

// measure is run for tests that call t.Parallel themselves.
func measure(t *testing.T, size int, o testcluster.Options, test func(c *trial)) {
	t.Helper()
	if race.Enabled {
		t.Skip("the race detector can crash in synctest bubbles with many timers")
	}
	if o.Policies == nil {
		o.Policies = ordinary
	}
	var c trial
	synctest.Test(t, func(t *testing.T) {
		c.t = t
		c.Cluster = testcluster.New(t, o)
		c.Trial = acceptance.NewTrial(t, virtualCluster{c.Cluster, &c, map[string]string{}}, acceptance.VirtualTime)
		c.form(slices.Repeat([]string{""}, size)...)
		test(&c)
		recovery.Require(t, c.Cluster)
	})
}
