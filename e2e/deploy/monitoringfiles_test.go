package deploy

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

const (
	alertsFile    = "../../deploy/prometheus/alerts.yaml"
	alertTests    = "../../deploy/prometheus/tests/*.yaml"
	scrapeFile    = "../../deploy/prometheus/prometheus.yaml"
	dashboardFile = "../../deploy/grafana/murmurate.json"
	runbookFile   = "../../docs/troubleshooting.md"
	runbookURL    = "https://github.com/murmurate/murmurate/blob/main/docs/troubleshooting.md"
)

func monitoringFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

type alertRule struct {
	Alert, For          string
	Labels, Annotations map[string]string
}

func alertRules(t *testing.T) []alertRule {
	t.Helper()
	var file struct{ Groups []struct{ Rules []alertRule } }
	if err := yaml.Unmarshal([]byte(monitoringFile(t, alertsFile)), &file); err != nil {
		t.Fatal(err)
	}
	var rules []alertRule
	for _, g := range file.Groups {
		rules = append(rules, g.Rules...)
	}
	return slices.DeleteFunc(rules, func(r alertRule) bool { return r.Alert == "" })
}

func alertTestFiles(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(alertTests)
	if err != nil || len(files) == 0 {
		t.Fatalf("no files match %s: %v", alertTests, err)
	}
	return files
}

func TestEveryAlertHasRuleTests(t *testing.T) {
	t.Parallel()
	firing := map[string]bool{}
	silent := map[string]bool{}
	for _, path := range alertTestFiles(t) {
		var file struct {
			Tests []struct {
				Cases []struct {
					Alertname string
					Alerts    []any `yaml:"exp_alerts"`
				} `yaml:"alert_rule_test"`
			}
		}
		if err := yaml.Unmarshal([]byte(monitoringFile(t, path)), &file); err != nil {
			t.Fatal(err)
		}
		for _, test := range file.Tests {
			for _, c := range test.Cases {
				if len(c.Alerts) > 0 {
					firing[c.Alertname] = true
				} else {
					silent[c.Alertname] = true
				}
			}
		}
	}
	for _, r := range alertRules(t) {
		if !firing[r.Alert] || !silent[r.Alert] {
			t.Errorf("%s needs a case in %s in which it fires, and one in which it does not", r.Alert, alertTests)
		}
		delete(silent, r.Alert)
	}
	for name := range silent { // promtool accepts these
		t.Errorf("a rule test names %s, which is not an alert", name)
	}
}

var (
	quotedAlert = regexp.MustCompile("`(Murmurate[A-Z]\\w+)`")
	notInAnchor = regexp.MustCompile(`[^\w -]`)
)

// The runbook has one entry for each symptom. An alert's link leads to the entry that names the alert.
func TestEveryAlertHasARunbookEntry(t *testing.T) {
	t.Parallel()
	runbook := monitoringFile(t, runbookFile)
	entries := map[string]string{} // by URL
	for _, section := range strings.Split(runbook, "\n## ")[1:] {
		heading, text, _ := strings.Cut(section, "\n")
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
		entries[runbookURL+"#"+anchor] = text
	}
	alerts := map[string]bool{}
	for _, r := range alertRules(t) {
		alerts[r.Alert] = true
		link := r.Annotations["runbook_url"]
		entry, found := entries[link]
		if !found {
			t.Errorf("%s has the runbook_url %q, which leads to no entry", r.Alert, link)
			continue
		}
		mention := "`" + r.Alert + "` (" + r.Labels["severity"] + ", after " + r.For + ")"
		for _, part := range []string{mention, "**Effect.**", "**Check.**", "**Action.**"} {
			if !strings.Contains(entry, part) {
				t.Errorf("%s links to %s, which lacks %s", r.Alert, link, part)
			}
		}
	}
	for _, quoted := range quotedAlert.FindAllStringSubmatch(runbook, -1) {
		if !alerts[quoted[1]] {
			t.Errorf("the runbook names %s, which is not an alert", quoted[1])
		}
	}
}

type grafanaDashboard struct {
	Templating struct {
		List []struct{ Type, Name, Query, AllValue string }
	}
	Panels []struct {
		ID                       int
		Type, Title, Description string
		Datasource               struct{ UID string }
		GridPos                  struct{ X, Y, W, H int }
		FieldConfig              struct{ Defaults struct{ Unit string } }
		Targets                  []struct{ Expr, LegendFormat string }
	}
}

func loadDashboard(t *testing.T) grafanaDashboard {
	t.Helper()
	var d grafanaDashboard
	if err := json.Unmarshal([]byte(monitoringFile(t, dashboardFile)), &d); err != nil || len(d.Panels) == 0 {
		t.Fatalf("%s has no panels: %v", dashboardFile, err)
	}
	return d
}

func TestDashboardPanelsAreCompleteAndDoNotOverlap(t *testing.T) {
	t.Parallel()
	ids := map[int]bool{}
	cells := map[[2]int]string{}
	for _, p := range loadDashboard(t).Panels {
		if ids[p.ID] {
			t.Errorf("%q repeats the id %d", p.Title, p.ID)
		}
		ids[p.ID] = true
		at := p.GridPos
		for i := range at.W * at.H {
			cell := [2]int{at.X + i%at.W, at.Y + i/at.W}
			if other, taken := cells[cell]; taken || cell[0] >= 24 {
				t.Errorf("%q overlaps %q or the edge", p.Title, other)
				break
			}
			cells[cell] = p.Title
		}
		if p.Type != "row" && (p.Description == "" || p.FieldConfig.Defaults.Unit == "" || len(p.Targets) == 0 || p.Datasource.UID != "${datasource}") {
			t.Errorf("%q needs a description, a unit, a query and the data source variable", p.Title)
		}
	}
}

// monitoredMetrics lists the product's metrics that the alerts, dashboard and runbook name.
func monitoredMetrics(t *testing.T) []string {
	t.Helper()
	names := map[string]bool{}
	for _, path := range []string{alertsFile, dashboardFile, runbookFile} {
		for _, found := range regexp.MustCompile(`[^:](murmurate_\w+)`).FindAllStringSubmatch(monitoringFile(t, path), -1) {
			names[found[1]] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

func TestDeployAlertRules(t *testing.T) {
	harness.UntimedDeployment(t)
	for _, args := range [][]string{
		{"check", "config", "--lint-fatal", scrapeFile},
		append([]string{"test", "rules"}, alertTestFiles(t)...),
	} {
		if out, err := exec.Command(harness.Find(t, "promtool"), args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", args, err, out)
		}
	}
}
