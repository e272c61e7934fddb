package faults

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The documented rotation, under load: no check fails, nothing is lost, and the old
// secret is refused at the end. The nodes run with the default deadline, which a busy
// machine can miss, so only the decisions of owners are compared.
func TestSecretRotation(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const (
		oldSecret, newSecret = "the old secret of the cluster", "the new secret of the cluster"
		secret, secondary    = "MURMURATE_CLUSTER_SECRET=", "MURMURATE_CLUSTER_SECONDARY_SECRET="
		config               = thrice + `  - {name: plan, limits: {algorithm: quota, rate: 100/year}}
  - {name: uploads, limits: {algorithm: concurrency, count: 1, ttl: 1h}}
  - {name: reloaded, limits: {algorithm: token_bucket, rate: 1000/s}}
`
	)
	base := harness.Configured(t, config)
	dir := t.TempDir()
	env := []string{secret + oldSecret}
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Args: base.Args, Disks: true, Each: func(s *harness.Setup) { s.Env = env }})
	post := func(path, body string, args ...any) (got map[string]any, byOwner bool) {
		status, got := f.Nodes[0].Post(path, fmt.Sprintf(body, args...))
		return got, status == http.StatusOK && got["source"] == "owner"
	}
	type holder struct{ key, receipt, lease any }
	var holders []holder
	tries := 0
	testkit.Eventually(t, "ten keys to use every limit", func() bool {
		tries++
		key := fmt.Sprint("holder-", tries)
		_, counted := post("/v1/check", thriceBody, key)
		charge, charged := post("/v1/check", `{"policy":"plan","key":%q,"cost":40,"receipt":true}`, key)
		grant, granted := post("/v1/acquire", `{"policy":"uploads","key":%q}`, key)
		if counted && charged && granted {
			holders = append(holders, holder{key, charge["receipt"], grant["lease"]})
		}
		return len(holders) == 10
	})
	f.Nodes[0].SetOverride("reloaded", "thief", `{"blocked":true}`)
	load := &harness.Traffic{PerSecond: 300, Keys: harness.NumberedKeys(200), Body: thriceBody}
	load.Start(t, f.Nodes...)
	load.Turns(1)

	export := exec.CommandContext(t.Context(), harness.Program(t), append([]string{"config", "identity-key"}, base.Args...)...)
	export.Env = append(os.Environ(), secret+oldSecret, "MURMURATE_NODE_DATA_DIR="+dir)
	export.Stderr = t.Output()
	key, err := export.Output()
	if err != nil {
		t.Fatal(err)
	}
	keyFile := filepath.Join(dir, "identity.key")
	if err := os.WriteFile(keyFile, key, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, round := range [][]string{
		{secret + oldSecret, secondary + newSecret},
		{secret + newSecret, secondary + oldSecret},
		{secret + newSecret},
	} {
		env = slices.Concat(round, []string{"MURMURATE_CLUSTER_IDENTITY_KEY_FILE=" + keyFile})
		f.Roll(load.Add)
	}
	load.Turns(3) // so that a lost counter would show
	tally := load.Stop()
	t.Log(tally.Report(3))
	if len(tally.Failed) > 0 {
		t.Errorf("%d checks failed, first %v", len(tally.Failed), tally.Failed[0])
	}
	for key, k := range tally.Keys {
		if k.Elsewhere == 0 && k.Admitted != 3 {
			t.Errorf("%s was admitted %d times, want 3", key, k.Admitted)
		}
	}

	wantRemaining := func(want float64, path, body string, arg any) {
		t.Helper()
		var got map[string]any
		testkit.Eventually(t, "an owner to answer "+path, func() (ok bool) {
			got, ok = post(path, body, arg)
			return ok
		})
		if got["remaining"] != want {
			t.Errorf("%s %s: %v, want %v remaining", path, body, got, want)
		}
	}
	for _, h := range holders {
		wantRemaining(2, "/v1/check", `{"policy":"thrice","key":%q,"peek":true}`, h.key)
		wantRemaining(75, "/v1/settle", `{"receipt":%q,"cost":25}`, h.receipt)
		wantRemaining(0, "/v1/renew", `{"lease":%q}`, h.lease)
	}
	for _, n := range f.Nodes {
		if !n.Denies("reloaded", "thief") {
			t.Errorf("%s has lost the block", n.Name)
		}
	}

	stranger := harness.Start(t, harness.Setup{Name: "stranger", Env: []string{secret + oldSecret}, Args: []string{"--join", f.Nodes[0].Gossip}})
	stranger.Eventually("be refused", func() bool { return strings.Contains(stranger.Output(), "another cluster.secret") })
	f.Agree()
}
