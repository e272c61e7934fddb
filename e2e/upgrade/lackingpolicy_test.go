package upgrade

import (
	"context"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestDeployNodesWithoutPoliciesBesideTheLastRelease(t *testing.T) {
	harness.Deployment(t)
	old := harness.BuildCommit(t, harness.LastRelease)
	const config = "policies: [{name: login, limits: [{algorithm: sliding_log, rate: 2/h}]}]"
	start := func(t *testing.T, name, program, config string, seed *harness.Node) *harness.Node {
		var s harness.Setup
		if config != "" {
			s = harness.Configured(t, config)
		}
		s.Name = name
		s.Program = program
		if seed != nil {
			s.Args = append(s.Args, "--join", seed.Gossip)
		}
		return harness.Start(t, s)
	}
	wantNoMismatch := func(t *testing.T, n *harness.Node) {
		t.Helper()
		n.Eventually("have two members", func() bool { return n.Active() == 2 })
		harness.WantOutput(t, n, []string{"doctor"}, "!different policies")
		if !strings.Contains(string(n.Get("/metrics")), "murmurate_cluster_config_mismatch_members 0") {
			t.Error("the metric shows a mismatch")
		}
	}

	t.Run("a Go node joins an old daemon", func(t *testing.T) {
		daemon := start(t, "old", old, config, nil)
		app, err := murmurate.Start(t.Context(), murmurate.Options{Join: []string{daemon.Gossip}, Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0"})
		testkit.Must(t, err)
		defer app.Close(context.Background())
		wantNoMismatch(t, daemon)
	})
	for name, programs := range map[string]struct{ has, lacks string }{
		"an old node reads the policy of a new one": {has: harness.Program(t), lacks: old},
		"a new node reads the policy of an old one": {has: old, lacks: harness.Program(t)},
	} {
		t.Run(name, func(t *testing.T) {
			has := start(t, "has", programs.has, config, nil)
			lacks := start(t, "lacks", programs.lacks, "", has)
			wantNoMismatch(t, has)

			has.SetOverride("login", "ana", `{"blocked":true}`)
			lacks.Eventually("read the policy", func() bool {
				output, _ := harness.Command(lacks, "why", "ana")
				return strings.Contains(output, "Policy login") && !strings.Contains(output, "cannot search")
			})
		})
	}
}
