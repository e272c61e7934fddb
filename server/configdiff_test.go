package server

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/node/identitykey"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const protectedPlan = `
policies:
  - name: login
    limits: [{algorithm: sliding_log, rate: 5/h}]
  - name: plan
    protect: true
    key: [attr:customer | ip]
    limits: [{name: credits, algorithm: quota, rate: 1000/lifetime}]
`

func withDataDir(t *testing.T, text string) string {
	return fmt.Sprintf("node: {data_dir: %q}\n%s", t.TempDir(), text)
}

// diffWith compares a file, read with the given environment, with what s runs.
func diffWith(t *testing.T, s *Server, text string, env ...string) (diff.Diff, error) {
	t.Helper()
	outline, _, err := config.Outline(config.Source{File: testOptions(t, text).File, Env: env})
	testkit.Must(t, err)
	return s.compareConfig(outline)
}

// brief lists the changes of a comparison, and the causes of its durable losses.
func brief(d diff.Diff) string {
	var parts []string
	for _, c := range d.Changes {
		parts = append(parts, c.String())
	}
	for _, l := range d.Losses {
		if l.Durable {
			parts = append(parts, "loses by "+l.Setting)
		}
	}
	return strings.Join(parts, "; ")
}

func TestReloadOfAProtectedPolicy(t *testing.T) {
	t.Parallel()
	running := withDataDir(t, protectedPlan)
	f, log, put := followed(t, running)
	testkit.Value(f.node.AllowN(t.Context(), "plan", "acme", 500))
	wantLeft := func(want int64) {
		t.Helper()
		if d, err := f.node.Peek(t.Context(), "plan", "acme"); err != nil || d.Remaining != want {
			t.Errorf("%d left, want %d (%v)", d.Remaining, want, err)
		}
	}

	cut, _, _ := strings.Cut(running, "  - name: plan")
	renamed := strings.Replace(running, "name: credits", "name: prepaid", 1)
	for _, text := range []string{cut, renamed} {
		put("http: {jwt: {unverified: true}}\n" + text)
		if err := f.reload("test"); !errors.Is(err, policy.ErrProtected) {
			t.Fatalf("got %v, want a refusal", err)
		}
		wantLeft(500)
	}
	if got := brief(testkit.Value(diffWith(t, f.Server, running))); got != "" {
		t.Errorf("a refused reload has changed %s", got)
	}
	if !strings.Contains(log.String(), "add `counter: credits`") {
		t.Errorf("no fix in the log:\n%s", log)
	}
	if c := f.reloads.condition(); c.OK || !strings.Contains(c.Detail, "protected") || strings.Contains(c.Detail, "credits") {
		t.Errorf("the condition is %+v", c)
	}

	for _, text := range []string{running, renamed} {
		reloadMeaningIt(t, f, put, strings.Replace(text, "protect: true", "protect: false", 1))
	}
	wantLeft(1000)
}

// reloadMeaningIt reloads text, with the step for the policy plan if the node asks for it.
func reloadMeaningIt(t *testing.T, f *reloader, put func(string), text string) {
	t.Helper()
	put(text)
	err := f.reload("test")
	if errors.Is(err, policy.ErrNewCounter) {
		if c := f.reloads.condition(); c.OK || !strings.Contains(c.Detail, "new counter") || strings.Contains(c.Detail, "credits") {
			t.Errorf("the condition is %+v", c)
		}
		_, rest, _ := strings.Cut(err.Error(), "write `")
		step, _, _ := strings.Cut(rest, "`")
		put(strings.Replace(text, "- name: plan\n", "- name: plan\n    "+step+"\n", 1))
		err = f.reload("test")
	}
	testkit.Must(t, err)
}

func TestReloadLogsWhatTheComparisonPredicts(t *testing.T) {
	t.Parallel()
	running := withDataDir(t, protectedPlan)
	f, log, put := followed(t, running)
	edits := strings.NewReplacer("1000/", "10/", "5/h", "5/min", "protect: true", "shadow: true")
	next := "http: {trusted_proxies: [10.0.0.0/8]}\ntop: {enabled: false}\n" + edits.Replace(running)
	diff := testkit.Value(diffWith(t, f.Server, next))
	put(next)
	testkit.Must(t, f.reload("test"))

	want := []string{"settings=http.trusted_proxies"}
	for _, c := range diff.Changes {
		if !c.Restart {
			want = append(want, c.String())
		}
	}
	for _, l := range diff.Losses {
		want = append(want, l.Problem)
	}
	for _, w := range diff.Warnings {
		want = append(want, w.Problem)
	}
	if len(diff.Changes) != 6 || len(diff.Losses) != 2 || len(diff.Warnings) != 3 {
		t.Errorf("the comparison is %+v", diff)
	}
	for _, text := range want {
		if !strings.Contains(log.String(), text) {
			t.Errorf("%q is not in the log:\n%s", text, log)
		}
	}

	const pending = "http.trusted_proxies: added (needs a restart); loses by http.trusted_proxies"
	if got := brief(testkit.Value(diffWith(t, f.Server, next))); got != pending {
		t.Errorf("after the reload: %s, want %s", got, pending)
	}
}

func TestComparisonFollowsTheIdentityKey(t *testing.T) {
	t.Parallel()
	const old, other = "the secret that the node runs with", "the secret that replaces it later"
	policies := withDataDir(t, protectedPlan)
	s := startWith(t, testOptions(t, "cluster: {secret: "+old+"}\n"+policies))
	exported := testkit.Value(identitykey.Resolve("", old)).Export()
	const (
		secretChanged = "cluster.secret: changed (needs a restart)"
		keyAdded      = "cluster.identity_key: added (needs a restart)"
	)
	for settings, want := range map[string]string{
		"secret: " + old:   "",
		"secret: " + other: secretChanged + "; loses by cluster.secret",
		"":                 "cluster.secret: removed (needs a restart); loses by cluster.secret",
		"secret: " + old + ", identity_key: " + other:      keyAdded + "; loses by cluster.identity_key",
		"secret: " + other + ", identity_key: " + old:      secretChanged + "; " + keyAdded,
		"secret: " + other + ", identity_key: " + exported: secretChanged + "; " + keyAdded,
	} {
		if got := brief(testkit.Value(diffWith(t, s, "cluster: {"+settings+"}\n"+policies))); got != want {
			t.Errorf("%s: got %q, want %q", settings, got, want)
		}
	}
}

func TestComparisonKeepsTheEnvironmentOfTheNode(t *testing.T) {
	t.Parallel()
	dirWith := func(rate string) string {
		dir := t.TempDir()
		text := "{name: search, limits: [{algorithm: quota, rate: " + rate + "}]}"
		testkit.Must(t, os.WriteFile(filepath.Join(dir, "search.yaml"), []byte(text), 0o600))
		return "MURMURATE_POLICIES_DIR=" + dir
	}
	dir := dirWith("5/day")
	o := testOptions(t, protectedPlan)
	o.Env = []string{dir, "MURMURATE_CLUSTER_SECRET=the secret that the node runs with", "MURMURATE_LOG_LEVEL=warn"}
	o.Settings["node.data_dir"] = t.TempDir()
	s := startWith(t, o)

	if _, err := diffWith(t, s, protectedPlan); err == nil || !strings.Contains(err.Error(), "set MURMURATE_POLICIES_DIR") {
		t.Errorf("without the directory: %v", err)
	}
	for _, c := range []struct {
		settings, want string
		env            []string
	}{
		{"", "", []string{dir}},
		{"log: {level: debug}", "", []string{dir}},
		{"", "log.level: warn -> debug", []string{dir, "MURMURATE_LOG_LEVEL=debug"}},
		{"", "policy search: limits.search: quota 5/day align=calendar durable=true -> quota 6/day align=calendar durable=true; policies_dir: changed", []string{dirWith("6/day")}},
		{"http: {tls: {cert: absent.pem, key: absent.key}}", "http.tls.cert: added (needs a restart); http.tls.key: added (needs a restart)", []string{dir}},
	} {
		if got := brief(testkit.Value(diffWith(t, s, c.settings+protectedPlan, c.env...))); got != c.want {
			t.Errorf("%q with %q: got %q, want %q", c.settings, c.env, got, c.want)
		}
	}
}

func TestComparisonIgnoresPoliciesThatTheProgramReplaces(t *testing.T) {
	t.Parallel()
	o := testOptions(t, "")
	o.Policies = testkit.Value(policy.NewSet())
	if got := brief(testkit.Value(diffWith(t, startWith(t, o), protectedPlan))); got != "" {
		t.Errorf("got %s, want no change", got)
	}
}

func TestAdminActionsAreLoggedAtEveryLevel(t *testing.T) {
	t.Parallel()
	const token = "a-token-that-is-long-enough-for-anybody"
	text := "log: {level: error}\nhttp: {auth_tokens: [" + token + "]}\n" + withDataDir(t, protectedPlan)
	log := new(testkit.Log)
	o := testOptions(t, text)
	o.LogOutput = log
	s := startWith(t, o)
	for name, status := range map[string]int{"login": http.StatusOK, "plan": http.StatusConflict} {
		r := httptest.NewRequest(http.MethodPost, "/v1/reset", strings.NewReader(`{"all":true,"policy":"`+name+`"}`))
		r.Header.Set("Authorization", "Bearer "+token)
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, r)
		if w.Code != status {
			t.Errorf("reset of %s: status %d, want %d: %s", name, w.Code, status, w.Body)
		}
	}
	testkit.Must(t, os.WriteFile(o.File, []byte(strings.Replace(text, "5/h", "6/h", 1)), 0o600))
	testkit.Must(t, s.Reload(t.Context(), "test"))

	for _, want := range []string{
		`level=INFO msg="policy reset" policy=login caller=token:`,
		`level=WARN msg="policy not reset" policy=plan`,
		`msg="configuration reloaded"`,
		"sliding_log 5/1h -> sliding_log 6/1h",
	} {
		if !log.Contains(want) {
			t.Errorf("%q is not in the log:\n%s", want, log)
		}
	}
	if log.Contains("murmurate started") {
		t.Errorf("the level does not apply to other lines:\n%s", log)
	}
}

func TestComparisonKnowsThatARevertBringsCountsBack(t *testing.T) {
	t.Parallel()
	original := withDataDir(t, strings.Replace(protectedPlan, "protect: true", "protect: false", 1))
	f, _, put := followed(t, original)
	testkit.Value(f.node.AllowN(t.Context(), "plan", "acme", 50))
	reloadMeaningIt(t, f, put, strings.Replace(original, "name: credits", "name: prepaid", 1))
	testkit.Value(f.node.AllowN(t.Context(), "plan", "acme", 7))

	losses := testkit.Value(diffWith(t, f.Server, original)).Losses
	if len(losses) != 1 || !strings.Contains(losses[0].Problem, "counts of limit credits apply again") || strings.Contains(losses[0].Fix, "counter:") {
		t.Errorf("losses: %+v", losses)
	}
	put(original)
	testkit.Must(t, f.reload("test"))
	if d, err := f.node.Peek(t.Context(), "plan", "acme"); err != nil || d.Remaining != 950 {
		t.Errorf("%d left, want 950 (%v)", d.Remaining, err)
	}
}

func TestComparisonWarnsOfAnotherLabel(t *testing.T) {
	t.Parallel()
	running := withDataDir(t, protectedPlan)
	f, _, _ := followed(t, running)
	warnings := testkit.Value(diffWith(t, f.Server, "cluster: {label: other}\n"+running)).Warnings
	if len(warnings) != 1 || !strings.Contains(warnings[0].Fix, "stop all nodes") {
		t.Errorf("warnings: %+v", warnings)
	}
}
