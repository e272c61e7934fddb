// Package acceptance_test checks what a cluster must do in ordinary trouble:
// crashes, new names, stalls, splits, slow networks and lost disks. It runs on
// virtual time with default settings; e2e/acceptance_*_test.go repeats on real
// processes what involves signals, disks or CPU.
//
// The tests observe only what callers and operators see, so they hold for any
// implementation of the cluster. Each one logs what it measured.
//
// testdata/unmet.txt lists the tests whose requirement is not met yet. They
// run in full, but a missed requirement skips them instead of failing them,
// unless -strict is set. An error in the set-up always fails. Expensive tests
// need -long.
package acceptance_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/murmurate/murmurate/internal/leak"
	"github.com/murmurate/murmurate/internal/race"
	"github.com/murmurate/murmurate/testcluster"
)

var (
	strict = flag.Bool("strict", false, "fail the tests listed in testdata/unmet.txt when they miss a requirement")
	long   = flag.Bool("long", false, "also run the tests that take minutes")
)

func TestMain(m *testing.M) { leak.Main(m) }

// expensive skips a test unless -long is set.
func expensive(t *testing.T) {
	t.Helper()
	if !*long {
		t.Skip("needs -long; see e2e/long/acceptance")
	}
}

// slow skips a test that takes seconds if -short is set.
func slow(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("takes seconds")
	}
}

// results collects the requirements that a test has missed.
type results struct {
	t      *testing.T
	missed []string
}

// require logs a measurement and whether it meets its requirement.
func (r *results) require(met bool, format string, args ...any) {
	r.t.Helper()
	text := fmt.Sprintf(format, args...)
	if met {
		r.t.Log("met:", text)
		return
	}
	r.t.Log("NOT MET:", text)
	r.missed = append(r.missed, text)
}

// conclude fails, skips or passes t by the requirements that it has missed.
func conclude(t *testing.T, missed []string) {
	t.Helper()
	listed := slices.Contains(unmet(t), t.Name())
	switch {
	case t.Failed():
	case len(missed) > 0 && (*strict || !listed):
		t.Errorf("not met: %s", strings.Join(missed, "\n"))
	case len(missed) > 0:
		t.Skip("known limitation, listed in testdata/unmet.txt")
	case listed:
		t.Log("met in this run; if it always is, remove it from testdata/unmet.txt")
	}
}

// unmet returns the names in testdata/unmet.txt.
func unmet(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile("testdata/unmet.txt")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for line := range strings.Lines(string(text)) {
		if name := strings.TrimSpace(line); name != "" && name[0] != '#' {
			names = append(names, name)
		}
	}
	return names
}

// trial is one test's cluster and results.
type trial struct {
	*testcluster.Cluster
	results
	keysMade int
}

// run runs test on virtual time with the nodes n1 to nN and concludes t. The
// policies default to daily and login.
func run(t *testing.T, size int, o testcluster.Options, test func(c *trial)) {
	t.Helper()
	t.Parallel()
	conclude(t, measure(t, size, o, test))
}

// measure is run for tests that need several clusters. It returns the
// requirements that were missed.
func measure(t *testing.T, size int, o testcluster.Options, test func(c *trial)) []string {
	t.Helper()
	if race.Enabled {
		t.Skip("the race detector can crash in synctest bubbles with many timers")
	}
	if o.Policies == nil {
		o.Policies = ordinary
	}
	var c trial
	synctest.Test(t, func(t *testing.T) {
		c.t, c.Cluster = t, testcluster.New(t, o)
		c.form(slices.Repeat([]string{""}, size)...)
		test(&c)
	})
	return c.missed
}
