package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestExpandEnv(t *testing.T) {
	t.Parallel()
	const structure = "x\", 'y'}\nlog: {level: debug} # *a ${A}"
	env := []string{"A=one", "EMPTY=", "B=two", "STRUCTURE=" + structure}
	for written, label := range map[string]string{
		"${A}-${B}": "one-two", "${A:-b}": "one", "${UNSET:-b}": "b", "${EMPTY:-b}": "b",
		"${EMPTY}": "murmurate", "$${A}": "${A}", "$A$$": "$A$$", "${STRUCTURE}": structure,
	} {
		want := Default()
		want.Cluster.Label = label
		for _, form := range []string{"# ${UNSET}\ncluster:\n  label: %s", "cluster: {label: %s}", `{"cluster": {"label": "%s"}}`, "cluster.label = '%s'"} {
			text := fmt.Sprintf(form, written)
			if got, err := Load(Source{File: write(t, "c", text), Env: env, ExpandEnv: true}); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %+v, %v; want label %q", text, got, err, label)
			}
		}
	}
}

func TestExpandEnvInTypedSettings(t *testing.T) {
	t.Parallel()
	const text = "http:\n  ipv4_prefix: ${MURMURATE_N}\n  inline_limits: ${B:-No}\n  check_tokens: ${T:-}\nlog:\n  level: ${L:-WARN}\n"
	c := mustLoad(t, Source{File: write(t, "c.yaml", text), Env: []string{"MURMURATE_N=24"}, ExpandEnv: true})
	if c.HTTP.IPv4Prefix != 24 || c.HTTP.InlineLimits || len(c.HTTP.CheckTokens) != 0 || c.Log.Level != "warn" || c.Warnings() != nil {
		t.Errorf("got %+v", c)
	}
	if err := judge(t, compiled(t), []byte(text)); err != nil {
		t.Error(err)
	}
}

func TestPlaceholderErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		expand     bool
		text, want string
	}{
		{true, "\ncluster: {secret: ${UNSET}}", "FILE:2: cluster.secret: environment variable UNSET is not set: set it to the secret"},
		{true, "http: {check_tokens: ${EMPTY}}", "EMPTY is empty"},
		{true, "http: {tls: {client_ca: ${EMPTY}}}", "EMPTY is empty"},
		{true, "policies: {exempt: {header: {name: A, value: ${EMPTY}}}}", "EMPTY is empty"},
		{true, "cluster: {label: '${A:?hush}'}", "unsupported placeholder"},
		{true, "cluster: {label: '${A:-${B}}'}", "unsupported placeholder"},
		{true, "cluster: {secret: 'hush${hush'}", "unsupported placeholder"},
		{true, "cluster: {secret: ${NESTED}}", "unexpanded placeholder"},
		{true, "http: {check_tokens: [${UNSET}]}", "set it to the secret"},
		{false, "cluster: {secret: $CLUSTER_SECRET_VALUE}", "MURMURATE_CLUSTER_IDENTITY_KEY"},
		{true, "cluster: {secret: $CLUSTER_SECRET_VALUE}", "with braces"},
		{false, "http: {auth_tokens: $TOKEN}", "with braces"},
		{false, "http: {ipv4_prefix: ${N}}", "pass --expand-env"},
		{false, "http: {auth_tokens: [${ADMIN_TOKEN}]}", "${ADMIN_TOKEN} is an unexpanded placeholder"},
		{false, "cluster: {secret: ${CLUSTER_SECRET}}", "MURMURATE_CLUSTER_IDENTITY_KEY='${CLUSTER_SECRET}'"},
		{false, "cluster: {secret: ${CLUSTER_SECRET:-hush}}", "the exact text of the placeholder"},
		{false, "cluster: {secret: ${CLUSTER_SECRET}, identity_key: hush-hush-hush-hush}", "identity_key stays the same"},
		{false, "cluster: {identity_key: ${THE_IDENTITY_KEY}}", "MURMURATE_CLUSTER_IDENTITY_KEY='${THE_IDENTITY_KEY}'"},
		{false, "cluster: {identity_key: $${CLUSTER_SECRET}}", "pass --expand-env"},
	} {
		got := faultText(t, Source{File: write(t, "c.yaml", c.text), Env: []string{"EMPTY=", "NESTED=${CLUSTER_SECRET}"}, ExpandEnv: c.expand})
		if !strings.Contains(got, c.want) || strings.Contains(got, "hush") {
			t.Errorf("%s:\n got %s\nwant %s", c.text, got, c.want)
		}
	}
	if got := faultText(t, Source{Env: []string{"MURMURATE_CLUSTER_SECRET=${CLUSTER_SECRET}"}}); !strings.Contains(got, "unexpanded placeholder") {
		t.Errorf("placeholder in a variable: %q", got)
	}
}

// The error about a placeholder secret recommends this.
func TestLiteralIdentityKeyFromTheEnvironment(t *testing.T) {
	t.Parallel()
	c := mustLoad(t, Source{
		File: write(t, "c.yaml", "cluster: {secret: ${CLUSTER_SECRET}}"), ExpandEnv: true,
		Env: []string{"CLUSTER_SECRET=0123456789abcdef", "MURMURATE_CLUSTER_IDENTITY_KEY=${CLUSTER_SECRET}"},
	})
	if c.Cluster.Secret != "0123456789abcdef" || c.Cluster.IdentityKey != "${CLUSTER_SECRET}" || len(c.Warnings()) != 1 {
		t.Errorf("got %+v, warnings %v", c.Cluster, c.Warnings())
	}
}

func TestWarningsAboutSecretsAndPlaceholders(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"cluster: {secret: 'hush-hush-hush-${SUFFIX}'}": "pass --expand-env",
		"cluster: {secret: $cluster_secret_x}":          "looks like a placeholder",
		"cluster: {identity_key: $clusterIdentityKey}":  "looks like a placeholder",
		"cluster: {secret: $THE_cluster_secret}":        "looks like a placeholder",
	} {
		got := mustLoad(t, Source{File: write(t, "c.yaml", text)}).Warnings()
		if len(got) != 1 || got[0].Line != 1 || !strings.Contains(got[0].Detail, want) || strings.Contains(got[0].Detail, "hush") {
			t.Errorf("%s: warnings %v, want %s", text, got, want)
		}
	}
}

// filesWith returns, for each value below s, a file that sets only that value.
func filesWith(s *schema, value string) []string {
	if s.kind == list {
		s = s.elem
	}
	if s.kind != group {
		return []string{value}
	}
	var files []string
	for _, name := range s.names {
		for _, inner := range filesWith(s.fields[name], value) {
			files = append(files, "{"+name+": "+inner+"}")
		}
	}
	return files
}

func TestErrorsDoNotShowExpandedValues(t *testing.T) {
	t.Parallel()
	secrets := []string{"Xyzzy!7", "Xyzzy/Xyzzy+0123456789=", "a:Xyzzy", "\"Xyzzy\n" + strings.Repeat("Xyzzy ", 60)}
	for _, text := range filesWith(root, "'${S}'") {
		for _, secret := range testkit.Pick(t, secrets[:1], secrets) {
			c, err := load(readDocument("FILE", []byte(text)), Source{Env: []string{"S=" + secret}, ExpandEnv: true}, newFiles())
			shown := fmt.Sprint(err)
			if err == nil {
				shown = fmt.Sprint(c.Warnings())
			}
			if strings.Contains(strings.ToLower(shown), "xyzzy") {
				t.Errorf("%s: %s", text, shown)
			}
		}
	}
}

func TestSecretsThatMayStartWithADollar(t *testing.T) {
	t.Parallel()
	mustLoad(t, Source{Env: []string{"MURMURATE_CLUSTER_SECRET=$K7Q2M9XW4B8ZP3RT"}})
	pinned := mustLoad(t, Source{
		File: write(t, "c.yaml", "cluster: {secret: $CLUSTER_SECRET_VALUE}"),
		Env:  []string{"MURMURATE_CLUSTER_IDENTITY_KEY=$CLUSTER_SECRET_VALUE"},
	})
	if got := pinned.Warnings(); len(got) != 2 {
		t.Errorf("warnings = %v, want one for each setting", got)
	}
}
