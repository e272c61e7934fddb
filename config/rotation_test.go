package config

import (
	"strings"
	"testing"
)

// The same text must give the same keys in either setting, whatever it contains.
func TestSecondarySecretIsReadLikeTheSecret(t *testing.T) {
	t.Parallel()
	const old = "an old secret, with # and\na second line"
	const others = "cluster:\n  secret: the new secret of the test\n  identity_key: the identity key of the test\n"
	file := write(t, "c.yaml", others)
	for name, s := range map[string]Source{
		"file":     {File: write(t, "c.yaml", others+`  secondary_secret: "an old secret, with # and\na second line"`)},
		"expanded": {File: write(t, "c.yaml", others+"  secondary_secret: ${OLD}"), Env: []string{"OLD=" + old}, ExpandEnv: true},
		"variable": {File: file, Env: []string{"MURMURATE_CLUSTER_SECONDARY_SECRET=" + old}},
		"_FILE":    {File: file, Env: []string{"MURMURATE_CLUSTER_SECONDARY_SECRET_FILE=" + write(t, "old", old+"\n")}},
	} {
		if c := mustLoad(t, s); c.Cluster.SecondarySecret != old || len(c.Warnings()) > 0 {
			t.Errorf("%s: got %q, warnings %v", name, c.Cluster.SecondarySecret, c.Warnings())
		}
	}
}

func TestInvalidRotations(t *testing.T) {
	t.Parallel()
	const a, b, key = "hush-hush-hush-one", "hush-hush-hush-two", "hush-hush-hush-key"
	for _, c := range []struct{ secret, secondary, identityKey, want string }{
		{a, b, "", "cluster.secondary_secret: requires cluster.identity_key"},
		{"", b, key, "cluster.secondary_secret: requires cluster.secret"},
		{a, a, key, "cluster.secondary_secret: must differ"},
		{a, "hush", key, "cluster.secondary_secret: must have at least 16 bytes"},
		{a, Hidden, key, "cluster.secondary_secret: " + maskedSecret},
		{a, "${OLD_CLUSTER_SECRET}", key, "is an unexpanded placeholder"},
		{a, "", "murmurate-identity-v1.hush", "cluster.identity_key: starts with"},
	} {
		got := faultText(t, Source{Env: []string{
			"MURMURATE_CLUSTER_SECRET=" + c.secret, "MURMURATE_CLUSTER_SECONDARY_SECRET=" + c.secondary, "MURMURATE_CLUSTER_IDENTITY_KEY=" + c.identityKey,
		}})
		if !strings.Contains(got, c.want) || strings.Contains(got, "hush") {
			t.Errorf("%q: error = %s", c, got)
		}
	}
}

func TestPlaceholderSecretCanBeRotatedOut(t *testing.T) {
	t.Parallel()
	for _, old := range []string{"$${CLUSTER_SECRET}", "$CLUSTER_SECRET_VALUE"} {
		file := write(t, "c.yaml", "cluster:\n  secret: the new secret of the test\n  secondary_secret: "+old+"\n")
		pinned := "MURMURATE_CLUSTER_IDENTITY_KEY=" + strings.Replace(old, "$$", "$", 1)
		mustLoad(t, Source{File: file, Env: []string{pinned}, ExpandEnv: true})
	}
}
