package integration

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

// filesContain reports whether any file under dir has the text.
func filesContain(t *testing.T, dir, text string) (found bool) {
	testkit.Must(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		found = found || bytes.Contains(content, []byte(text))
		return err
	}))
	return found
}

// The customer's last period expires during the first night, by a clock that may be wrong. The runs that
// follow prove it only together.
func TestNodesThatStopEveryNightDeleteStoredKeys(t *testing.T) {
	t.Parallel()
	const (
		period = time.Minute
		run    = 50 * time.Second
	)
	for name, c := range map[string]struct {
		nodes int
		stop  func(c *testcluster.Cluster, name string)
	}{
		"a node that stops":      {1, func(c *testcluster.Cluster, name string) { c.Stop(name) }},
		"a node that crashes":    {1, func(c *testcluster.Cluster, name string) { c.Kill(name) }},
		"a cluster that crashes": {3, func(c *testcluster.Cluster, name string) { c.Kill(name) }},
	} {
		t.Run(name, func(t *testing.T) {
			if c.nodes > 1 {
				testkit.FullOnly(t)
			}
			t.Parallel()
			dir := t.TempDir()
			plan := billedPlan(period)
			plan.KeepUsage = period
			testcluster.Run(t, 0, func(t *testing.T, cluster *testcluster.Cluster) {
				runForADay := func(steps func(n *testcluster.Node)) {
					for i := range c.nodes {
						name := fmt.Sprint("n", i)
						cluster.Start(name, testcluster.NodeOptions{DataDir: filepath.Join(dir, name)})
					}
					cluster.Await(time.Minute, "the start", cluster.Agree)
					steps(cluster.Nodes()[0])
					time.Sleep(run)
					for _, n := range cluster.Nodes() {
						c.stop(cluster, n.Name())
					}
					time.Sleep(oneDay)
				}
				idle := func(*testcluster.Node) {}

				runForADay(func(n *testcluster.Node) { chargeCustomer(t, n, "customer-17", 1, false) })
				runForADay(idle)
				if !filesContain(t, dir, "customer-17") {
					t.Fatal("the key is gone, although only the clock says that it has expired")
				}
				for range 4 {
					runForADay(idle)
				}
				if filesContain(t, dir, "customer-17") {
					t.Error("the files still have the key")
				}
			}, plan)
		})
	}
}
