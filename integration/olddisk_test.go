package integration

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

// An old disk must lose no usage, and undo neither a refund nor a reset.
func TestAnOldDiskLosesToCurrentCopies(t *testing.T) {
	t.Parallel()
	for i, restored := range rolloutNames {
		t.Run(restored, func(t *testing.T) {
			if i != 1 { // n2 has a majority before n3 has started
				testkit.FullOnly(t)
			}
			withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
				restartWithAnOldDisk(t, r, restored)

				// If the others have gone on without the node, its copies are merged and never compete with theirs.
				cameLate := len(r.log.Lines("member is down", "member="+restored)) > 0
				if !cameLate || r.log.Contains("data directory is older") {
					wantAnOldDiskWarning(t, r, restored)
				}
			})
		})
	}
}

// The node with the old disk starts first, so the others cannot go on without it.
func TestAnOldDiskIsReported(t *testing.T) {
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		restartWithAnOldDisk(t, r, rolloutNames[0])
		wantAnOldDiskWarning(t, r, rolloutNames[0])
	})
}

// restartWithAnOldDisk changes every quota, kills all nodes, and starts them in the order of their names, one
// of them on an earlier copy of its directory. That node must then give the current counts.
func restartWithAnOldDisk(t *testing.T, r *rollout, restored string) {
	t.Helper()
	snapshot := t.TempDir()
	testkit.Must(t, os.CopyFS(snapshot, os.DirFS(r.dirs[restored])))
	want := changeEveryQuota(t, r.Node("n1"))

	for _, name := range rolloutNames {
		r.Kill(name)
	}
	r.dirs[restored] = snapshot
	r.log.Reset()
	for _, name := range rolloutNames {
		r.start(name, r.options)
	}
	r.awaitWhole()

	for key, remaining := range want {
		wantRemaining(t, r.Node(restored).Node, "plan", key, remaining)
	}
}

func wantAnOldDiskWarning(t *testing.T, r *rollout, node string) {
	t.Helper()
	warnings := r.log.Lines("level=WARN", "data directory is older")
	if len(warnings) != 1 || len(r.log.Lines("data directory is older", "node="+node)) != 1 {
		t.Errorf("want one warning at %s: %q", node, warnings)
	}
}

// A sound disk can be behind too, so its quotas must not wait for ever for a node that does not return.
func TestQuotasOfADiskThatIsBehindWaitForAWhile(t *testing.T) {
	testkit.FullOnly(t)
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		snapshot := t.TempDir()
		testkit.Must(t, os.CopyFS(snapshot, os.DirFS(r.dirs["n2"])))
		for i := range rolloutCustomers {
			_, err := r.Node("n1").AllowN(t.Context(), "plan", fmt.Sprint("key-", i), 1)
			testkit.Must(t, err)
		}
		for _, name := range rolloutNames {
			r.Kill(name)
		}
		r.dirs["n2"] = snapshot
		n := r.start("n1", r.options)
		r.start("n2", r.options)

		time.Sleep(10 * time.Second)
		if refused := refusedQuotas(t, n); refused == 0 || refused > rolloutCustomers/2 {
			t.Errorf("%d customers are refused, want those that only n2 and n3 have", refused)
		}
		time.Sleep(10 * time.Second)
		if refused := refusedQuotas(t, n); refused > 0 {
			t.Errorf("%d customers are still refused", refused)
		}
	})
}

// changeEveryQuota has most customers spend 100, and gives the others a refund or a reset. It returns
// what each has left.
func changeEveryQuota(t *testing.T, n *testcluster.Node) map[string]int64 {
	t.Helper()
	left := make(map[string]int64)
	for i := range rolloutCustomers {
		key := fmt.Sprint("key-", i)
		var err error
		switch i % 4 {
		case 0:
			_, err = resetByName(t.Context(), n, "plan", key)
			left[key] = rolloutQuota
		case 1:
			_, err = n.Adjust(t.Context(), adjustmentOf("plan", key, -100, "refund of "+key))
			left[key] = rolloutQuota - rolloutUsed + 100
		default:
			_, err = n.AllowN(t.Context(), "plan", key, 100)
			left[key] = rolloutQuota - rolloutUsed - 100
		}
		testkit.Must(t, err)
	}
	time.Sleep(100 * time.Millisecond)
	return left
}
