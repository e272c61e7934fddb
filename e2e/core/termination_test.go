package core

import (
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/base/socketerr"
)

// TestTermination: a node that is told to end leaves the ring while all are
// under load. No check fails, neither on the others nor on the leaving one
// for as long as it takes connections.
func TestTermination(t *testing.T) {
	t.Parallel()
	nodes := harness.StartCluster(t, harness.ClusterOptions{Size: 3}).Nodes
	leaving := nodes[2]
	var checks atomic.Int64
	ask := func(n *harness.Node, i int) error {
		a, err := harness.Check(n.HTTP, fmt.Sprintf(`{"policy":"default","key":"%s-%d"}`, n.Name, i))
		if err == nil && !a.Exact() {
			t.Errorf("%s: source %q while a node was leaving", n.Name, a.Source)
		}
		checks.Add(1)
		return err
	}
	staying := harness.Load{Callers: 2}.Start(t, harness.MustSucceed(t, func(i int) error { return ask(nodes[i%2], i) }))
	defer staying.Stop()
	atLeaving := harness.Load{Callers: 1}.Start(t, harness.MustSucceed(t, func(i int) error {
		err := ask(leaving, i)
		if socketerr.Is(err, socketerr.Refused) {
			return nil
		}
		return err
	}))
	leaving.Eventually("be under load", func() bool { return checks.Load() > 300 })
	leaving.Signal(syscall.SIGTERM)
	if code := leaving.Wait(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	atLeaving.Stop()
	for _, n := range nodes[:2] {
		n.Eventually("see it gone", func() bool { return len(n.Status().Members) == 2 })
	}
}
