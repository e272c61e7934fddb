package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// wantWarnings compares the doctor's warnings, each written as its check and its nodes.
func wantWarnings(t *testing.T, at *testcluster.Node, want ...string) murmurate.DoctorReport {
	t.Helper()
	report := at.Doctor(t.Context())
	var got []string
	for _, f := range report.Findings {
		if f.Level == "warning" {
			got = append(got, fmt.Sprint(f.Check, f.Nodes))
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("warnings %v, want %v, in %+v", got, want, report)
	}
	return report
}

func TestDoctorExaminesAnEmbeddedFleet(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const secret = "5d41c7be90a2f36e8b07d1c49f62a3e5"
		c := testcluster.New(t, testcluster.Options{})
		for _, name := range []string{"n1", "n2", "n3"} {
			c.Start(name, testcluster.NodeOptions{Secret: secret})
		}
		app := c.Start("app", testcluster.NodeOptions{Secret: secret, Role: cluster.RoleClient})
		app.Limit("5/min", httpapi.WithTrustedProxies("10.0.0.0/8"))
		time.Sleep(5 * time.Second)
		for _, n := range c.Nodes() {
			if report := wantWarnings(t, n); len(report.Examined) != 4 {
				t.Errorf("%s: %+v", n.Name(), report)
			}
		}

		app.Limit("5/min", httpapi.WithTrustedProxies("0.0.0.0/0"))
		wantWarnings(t, c.Node("n1"), "proxies[app]")

		c.PowerOff("n3")
		time.Sleep(5 * time.Second)
		report := wantWarnings(t, c.Node("n1"), "peers[app n1 n2]", "proxies[app]")
		if !strings.Contains(report.NotExamined["n3"], "did not answer") {
			t.Errorf("%+v", report)
		}
	})
}

func TestDoctorComparesMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const secret = "hunter2"
		c := testcluster.New(t, testcluster.Options{})
		n1 := c.Start("n1", testcluster.NodeOptions{Secret: secret, DataDir: t.TempDir(), Policies: []policy.Policy{apiWith(limiter.PerMinute(6))}})
		c.Start("n2", testcluster.NodeOptions{Secret: secret, Policies: []policy.Policy{apiWith(limiter.PerMinute(5))}})
		stray := c.Start("stray", testcluster.NodeOptions{})
		time.Sleep(5 * time.Second)

		report := wantWarnings(t, n1, "disk[n2]", "nodes[]", "policies[]", "secret[n1 n2]")
		if strings.Contains(fmt.Sprint(report), secret) {
			t.Errorf("the report has the secret: %+v", report)
		}
		wantWarnings(t, stray, "joined[stray]", "nodes[]", "secret[stray]", "settled[stray]", "setup[stray]")
	})
}

func TestDoctorReportsDistantMembers(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for _, tc := range []struct {
		name  string
		fault func(*testcluster.Cluster)
		want  []string
	}{
		{"zones", func(c *testcluster.Cluster) { c.Delay(2*ms, ms) }, nil},
		{"distant owner", func(c *testcluster.Cluster) { c.Slow("n3", 15*ms) }, []string{"n3"}},
		{"distant client", func(c *testcluster.Cluster) { c.Slow("app", 40*ms) }, []string{"app"}},
		{"asked node is distant", func(c *testcluster.Cluster) { c.Slow("n1", 15*ms) }, []string{"app", "n2", "n3"}},
		{"busy", func(c *testcluster.Cluster) {
			c.Slow("n3", 15*ms)
			time.AfterFunc(700*ms, func() { c.Slow("n3", 0) })
		}, nil},
		{"stalled", func(c *testcluster.Cluster) { c.Stall("n3", 1200*ms) }, nil},
		{"down", func(c *testcluster.Cluster) { c.PowerOff("n3") }, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.name != "distant owner" && tc.name != "busy" {
				testkit.FullOnly(t)
			}
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t, testcluster.Options{})
				for _, name := range []string{"n1", "n2", "n3"} {
					c.Start(name, testcluster.NodeOptions{})
				}
				c.Start("app", testcluster.NodeOptions{Role: cluster.RoleClient})
				time.Sleep(5 * time.Second)

				tc.fault(c)
				report := c.Node("n1").Doctor(t.Context())
				var got []string
				for _, f := range report.Findings {
					if f.Check == "distance" {
						got = append(got, f.Nodes...)
					}
				}
				if !slices.Equal(got, tc.want) {
					t.Errorf("distant members %v, want %v, in %+v", got, tc.want, report)
				}
				time.Sleep(2 * time.Second) // lets a timed fault end
			})
		})
	}
}
