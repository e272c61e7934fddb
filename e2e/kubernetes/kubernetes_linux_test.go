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

// TestLongKubernetes runs the chart and the guides on a real kubelet. See e2e/long/kubernetes.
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
	}
	for _, row := range rows {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			row.runs(t, row.play)
		})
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

func (c *cluster) once(t *testing.T, play func(*row)) { play(c.newRow(t)) }

// repeatedly runs a row whose outcome depends on a race with DNS. Every try must pass.
func (c *cluster) repeatedly(t *testing.T, play func(*row)) {
	for try := 1; try <= *tries; try++ {
		t.Run(fmt.Sprint(try), func(t *testing.T) {
			t.Parallel()
			r := c.newRow(t)
			r.try = try
			play(r)
		})
	}
}
