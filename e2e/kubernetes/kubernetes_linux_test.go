package kubernetes

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

var (
	commit   = flag.String("kubernetes-commit", "", "test the program, chart and guides of this commit instead of the working tree")
	tries    = flag.Int("kubernetes-tries", 10, "how often each of the rows that depend on a race runs")
	keepLogs = flag.Bool("kubernetes-keep", false, "keep the logs of the rows that pass too")
)

// TestLongKubernetes runs the chart and the guides on a real kubelet. See the job kubernetes in e2e/long/jobs.
func TestLongKubernetes(t *testing.T) {
	harness.Long(t)
	if *tries < 1 {
		t.Fatal("set -kubernetes-tries to 1 or more")
	}
	c := prepareJob(t).startCluster(t, "ipv4")
	rows := []struct {
		name string
		runs func(*testing.T, func(*row))
		play func(*row)
	}{
		{"dns-cache", c.once, rowDNSCache},
		{"install", c.repeatedly, rowInstall},
		{"install-embedded", c.repeatedly, rowInstallEmbedded},
		{"restart", c.repeatedly, rowRestart(quotas)},
		{"restart-shares", c.repeatedly, rowRestart(quotasWithShares)},
		{"undo", c.repeatedly, rowUndo},
		{"crash", c.once, rowCrash},
		{"crash-all", c.once, rowCrashAll},
		{"ipv6", c.overIPv6, rowRestart(quotas)},

		{"day", c.once, rowChartDay(rateLimits)},
		{"day-volumes", c.once, rowChartDay(quotas)},
		{"day-embedded", c.once, rowEmbeddedDay},
		{"sidecar", c.withNodeJS, rowSidecar},
		{"scale", c.withEachHelm, rowScale},
		{"autoscaler", c.withEachHelm, rowAutoscaler},

		{"policies", c.withEachHelm, rowPolicies},
		{"mistyped-rate", c.withEachHelm, rowMistypedRate},
		{"quotas", c.withEachHelm, rowQuotas},
		{"listeners", c.once, rowListeners},
		{"own-files", c.once, rowOwnFiles},
		{"envoy-gateway", c.once, rowEnvoyGateway},

		{"tokens", c.once, rowTokens},
		{"rotation", c.withEachHelm, rowRotation},
		{"label", c.withEachHelm, rowLabel},
		{"label-fewer-pods", c.once, rowFewerPods(newLabel)},
		{"fewer-pods", c.once, rowFewerPods("")},
		{"label-in-rollout", c.withEachHelm, rowLabelInRollout},

		{"guard", c.withEachHelm, rowRolloutGuard},
		{"upgrade", c.withEachHelm, rowUpgrade(rateLimits)},
		{"upgrade-volumes", c.withEachHelm, rowUpgrade(quotas)},
	}
	selected := harness.NewRows(t)
	for _, row := range rows {
		selected.Run(row.name, func(t *testing.T) { row.runs(t, row.play) })
	}
}

// prepareJob finds the programs and builds the images.
func prepareJob(t *testing.T) *job {
	t.Helper()
	// After an interrupt, the rows fail at their next step, and so clean up as usual.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	t.Cleanup(stop)
	j := &job{ctx: ctx}
	j.findPrograms(t)
	j.current = findProduct(t, *commit)
	j.previous = findProduct(t, harness.LastRelease)
	j.previous.tag = previousTag

	images := newImageBuilder(t)
	images.addProduct(j.current)
	images.addProduct(j.previous)
	images.addProgram(serviceImage, harness.BuildService(t, "kubernetes/service", *commit))
	images.addProgram(busyboxImage, j.find(t, "busybox"), "sleep", "inf")
	j.images = images.archives

	j.logs = testkit.Value(os.MkdirTemp("", "murmurate-kubernetes-"))
	t.Cleanup(func() {
		if t.Failed() || *keepLogs {
			t.Logf("the logs are in %s", j.logs)
			return
		}
		testkit.Must(t, os.RemoveAll(j.logs))
	})
	return j
}

func (c *cluster) once(t *testing.T, play func(*row)) {
	t.Parallel()
	play(c.newRow(t))
}

// withNodeJS builds the Node.js service before any row starts, because that needs the CPU.
func (c *cluster) withNodeJS(t *testing.T, play func(*row)) {
	c.nodeJS = buildNodeJSService(t)
	c.once(t, play)
}

func (c *cluster) withEachHelm(t *testing.T, play func(*row)) {
	t.Parallel()
	for _, helm := range []string{helm3, helm4} {
		t.Run(helm, func(t *testing.T) {
			t.Parallel()
			r := c.newRow(t)
			r.helm = helm
			play(r)
		})
	}
}

// overIPv6 runs a row on a second Kubernetes, whose pods and Services have only IPv6 addresses.
func (c *cluster) overIPv6(t *testing.T, play func(*row)) {
	t.Parallel()
	play(c.startCluster(t, "ipv6").newRow(t))
}

// repeatedly runs a row whose outcome depends on a race with DNS. Every try must pass.
func (c *cluster) repeatedly(t *testing.T, play func(*row)) {
	t.Parallel()
	for try := 1; try <= *tries; try++ {
		t.Run(fmt.Sprint(try), func(t *testing.T) {
			t.Parallel()
			r := c.newRow(t)
			r.try = try
			play(r)
		})
	}
}
