package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
)

// administer runs a command of the program against n, and decodes its JSON into result.
func administer(n *node, result any, args ...string) *exec.Cmd {
	n.t.Helper()
	cmd := exec.Command(program, append(args, "-o", "json", "--server", "http://"+n.http)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, result)
	}
	if err != nil {
		n.t.Fatalf("%v: %v: %s%s", args, err, out, stderr.String())
	}
	return cmd
}

// storingCluster is a cluster with the policy planned, whose nodes keep their addresses and disks.
type storingCluster struct {
	t      *testing.T
	setups []setup
	nodes  []*node
}

func newStoringCluster(t *testing.T, size int) *storingCluster {
	c := &storingCluster{t: t}
	config := configured(t, planned)
	seed := testkit.FreeAddr(t)
	for i, gossip := 0, seed; i < size; i, gossip = i+1, testkit.FreeAddr(t) {
		c.setups = append(c.setups, setup{
			name: fmt.Sprint("n", i+1),
			args: slices.Concat(config.args, []string{"--data-dir", t.TempDir(), "--gossip", gossip, "--join", seed}),
		})
	}
	c.start()
	return c
}

func (c *storingCluster) start() {
	c.nodes = nil
	for _, s := range c.setups {
		c.nodes = append(c.nodes, start(c.t, s))
	}
	for _, n := range c.nodes {
		n.await(n.ready, "become ready")
		n.eventually("see all", func() bool { return n.active() == len(c.setups) })
	}
}

func (c *storingCluster) kill() {
	for _, n := range c.nodes {
		n.signal(syscall.SIGKILL)
	}
	for _, n := range c.nodes {
		n.end()
	}
}

// Three nodes are backed up under load, and restored into one and into five under load.
// All of those are killed as soon as the restore has succeeded.
func TestBackupAndRestore(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const keys = 200
	file := filepath.Join(t.TempDir(), "quotas.backup")
	source := newStoringCluster(t, 3)
	for i := range keys {
		body := fmt.Sprintf(`{"policy":"plan","key":"k%d","cost":%d}`, i, i+1)
		testkit.Eventually(t, "a quota to be decided", func() bool { _, err := check(source.nodes[i%3].http, body); return err == nil })
	}
	before := make([]int64, keys)
	for i := range before {
		before[i] = used(source.nodes[0], fmt.Sprint("k", i))
	}
	administer(source.nodes[2], new(any), "override", "set", "intruder", "--policy", "plan", "--blocked")
	var busy spent
	stop := busy.spend(source.nodes, "busy")
	testkit.Eventually(t, "load", func() bool { return busy.admitted.Load() > 0 })
	least := busy.admitted.Load()
	var made murmurate.BackupSummary
	administer(source.nodes[0], &made, "backup", file)
	stop()
	if made.Nodes != 3 || made.Quotas != keys+1 || made.Overrides != 1 {
		t.Fatalf("the backup has %+v", made)
	}
	source.kill()

	for _, size := range []int{1, 5} {
		target := newStoringCluster(t, size)
		var since spent
		stop := since.spend(target.nodes, "new")
		var report murmurate.RestoreReport
		administer(target.nodes[size-1], &report, "restore", file)
		target.kill()
		stop()
		if report.Quotas.Restored+report.Quotas.Kept != made.Quotas || report.Overrides.Restored != 1 {
			t.Errorf("%d nodes: %+v", size, report)
		}
		target.start()
		n := target.nodes[0]
		for i, want := range before {
			if got := used(n, fmt.Sprint("k", i)); got != want || got <= int64(i) {
				t.Errorf("%d nodes: k%d has used %d, want %d", size, i, got, want)
			}
		}
		if got, most := used(n, "busy"), busy.admitted.Load()+busy.unsure.Load(); got < least || got > most {
			t.Errorf("%d nodes: the key that was busy during the backup has used %d, want %d to %d", size, got, least, most)
		}
		since.within(t, used(n, "new"), 1)
		if a, _ := check(n.http, `{"policy":"plan","key":"intruder"}`); a.Status == http.StatusOK || !strings.Contains(string(n.get("/v1/overrides")), `"blocked":true`) {
			t.Errorf("%d nodes: the blocked key got %+v", size, a)
		}
		target.kill()
	}
}
