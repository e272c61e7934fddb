package server

import (
	"crypto/rand"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/testkit"
)

// doctorChecks names the doctor's findings, except those that depend on this machine's memory.
func doctorChecks(t *testing.T, s *Server) string {
	var checks []string
	for _, f := range s.node.Doctor(t.Context()).Findings {
		if f.Check != "memory" {
			checks = append(checks, f.Check)
		}
	}
	slices.Sort(checks)
	return strings.Join(checks, " ")
}

func TestDoctorAcceptsTheProductionPage(t *testing.T) {
	t.Parallel()
	page := testkit.Value(os.ReadFile("../docs/start/production.md"))
	_, text, _ := strings.Cut(string(page), "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	validate := func() (remarks []config.Fault) {
		watch := config.NewWatch(config.Source{File: testOptions(t, text).File})
		cfg := testkit.Value(watch.Load())
		return slices.Concat(cfg.Warnings(), watch.Unsafe(), watch.Notes())
	}
	_, err := config.Load(config.Source{File: testOptions(t, text).File})
	if err == nil || strings.Count(err.Error(), "placeholder") != 3 { // the node itself refuses the identity key
		t.Errorf("with the placeholders: %v", err)
	}
	text = regexp.MustCompile(`replace-with[a-z-]+`).ReplaceAllStringFunc(text, func(string) string { return rand.Text() })
	if remarks := validate(); len(remarks) != 0 {
		t.Errorf("with real secrets: %v", remarks)
	}

	// The nodes must not call the page's addresses.
	text = regexp.MustCompile(`(?m)^ +join:.*\n`).ReplaceAllString(text, "")
	var last *Server
	for range 3 {
		o := testOptions(t, text)
		o.Settings["node.data_dir"] = t.TempDir()
		if last != nil {
			o.Settings["cluster.join"] = []string{last.node.GossipAddr().String()}
		}
		last = startWith(t, o)
	}
	defer func() {
		if t.Failed() {
			t.Logf("it finds %+v", last.node.Doctor(t.Context()).Findings)
		}
	}()
	testkit.Eventually(t, "the doctor finds nothing", func() bool { return doctorChecks(t, last) == "" })
}

func TestDoctorFollowsWhatIsInEffect(t *testing.T) {
	t.Parallel()
	secret := "cluster: {secret: " + rand.Text() + "}\n"
	f, _, put := followed(t, secret+"http: {trusted_proxies: [0.0.0.0/0], auth_tokens: [changeme-changeme]}")

	// Each finding, by the name of its check.
	const (
		noDataDirectory  = "disk"
		tooFewNodes      = "nodes"
		trustsEveryProxy = "proxies"
		weakToken        = "tokens"
		awaitsRestart    = "restart"
		invalidFile      = "config"
	)
	expect := func(guarantee string, findings ...string) {
		t.Helper()
		findings = append(findings, noDataDirectory, tooFewNodes) // no reload changes these
		slices.Sort(findings)
		want := strings.Join(findings, " ")
		if got := doctorChecks(t, f.Server); got != want {
			t.Errorf("%s: findings %q, want %q", guarantee, got, want)
		}
	}
	expect("unsafe settings are reported", trustsEveryProxy, weakToken)

	// The file corrects both settings. A reload applies the token, but the proxies need a restart.
	put(secret + "http: {auth_tokens: [" + rand.Text() + "]}")
	testkit.Must(t, f.reload("test"))
	expect("a corrected setting is reported until it is in effect", trustsEveryProxy, awaitsRestart)

	put("nonsense: true")
	f.reload("test")
	expect("an invalid file is reported, and hides no other finding", invalidFile, trustsEveryProxy, awaitsRestart)
}
