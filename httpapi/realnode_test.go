package httpapi_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/policy"
)

func init() {
	httpapi.ProvideNodes(
		func(t *testing.T, text string) httpapi.RealNode { return configured(t, text) },
		func(t testing.TB, p ...policy.Policy) httpapi.RealNode { return testnode.WithPolicies(t, p...) },
	)
}

// configured starts a node with the policies of a configuration file.
func configured(t *testing.T, text string) *murmurate.Node {
	t.Helper()
	file := filepath.Join(t.TempDir(), "config.yaml")
	testkit.Must(t, os.WriteFile(file, []byte(text), 0o600))
	cfg, err := config.Load(config.Source{File: file, Flags: map[string]any{"node.data_dir": t.TempDir()}})
	testkit.Must(t, err)
	set, err := cfg.PolicySet()
	testkit.Must(t, err)
	return testnode.Start(t, murmurate.Options{Policies: set, DataDir: cfg.Node.DataDir})
}
