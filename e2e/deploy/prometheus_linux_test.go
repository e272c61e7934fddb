package deploy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// promServer is a real Prometheus that runs the shipped configuration and rules.
type promServer struct {
	t       *testing.T
	addr    string
	speedup time.Duration // divides every duration in those files
}

var promDuration = regexp.MustCompile(`(\[|offset |for: |_interval: )(\d+)([smhd])\b`)

// startPrometheus scrapes three targets. With a speedup of 1 the rules are unchanged.
func startPrometheus(t *testing.T, speedup time.Duration, targets []string) *promServer {
	t.Helper()
	p := &promServer{t: t, addr: testkit.FreeAddr(t), speedup: speedup}
	dir := t.TempDir()
	for _, path := range []string{scrapeFile, alertsFile} {
		text := strings.Replace(monitoringFile(t, path), "127.0.0.1:7380, 127.0.0.1:7390, 127.0.0.1:7400", strings.Join(targets, ", "), 1)
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(path)), []byte(p.scale(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var log bytes.Buffer
	cmd := exec.Command(harness.Find(t, "prometheus"), "--config.file", filepath.Join(dir, filepath.Base(scrapeFile)),
		"--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", p.addr)
	cmd.Stdout = &log
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("Prometheus said:\n%s", &log)
		}
	})
	testkit.Eventually(t, "Prometheus to start", func() bool { return p.api("query?query=up", new(any)) == nil })
	return p
}

// scale divides the durations in a configuration, rule file or query by the speedup.
func (p *promServer) scale(text string) string {
	if p.speedup == 1 {
		return text
	}
	units := map[string]time.Duration{"s": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour}
	return promDuration.ReplaceAllStringFunc(text, func(match string) string {
		parts := promDuration.FindStringSubmatch(match)
		count, _ := strconv.Atoi(parts[2])
		return fmt.Sprintf("%s%dms", parts[1], (time.Duration(count) * units[parts[3]] / p.speedup).Milliseconds())
	})
}

// api decodes the data of an answer from the HTTP API.
func (p *promServer) api(path string, data any) error {
	resp, err := harness.Client.Get("http://" + p.addr + "/api/v1/" + path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body := struct {
		Error string
		Data  any
	}{Data: data}
	if err := json.NewDecoder(resp.Body).Decode(&body); err != nil {
		return fmt.Errorf("%s: %w", resp.Status, err)
	}
	if body.Error != "" {
		return fmt.Errorf("%s: %s", resp.Status, body.Error)
	}
	return nil
}

type promSample struct {
	Metric map[string]string
	Value  [2]any // the time, and the value as text
}

// query evaluates expr, whose durations it scales.
func (p *promServer) query(expr string) []promSample {
	p.t.Helper()
	var data struct{ Result []promSample }
	if err := p.api("query?query="+url.QueryEscape(p.scale(expr)), &data); err != nil {
		p.t.Fatalf("%s: %v", expr, err)
	}
	return data.Result
}

// await waits until expr has a result, which should take at most within, before scaling.
func (p *promServer) await(expr string, within time.Duration) {
	p.t.Helper()
	deadline := time.Now().Add(within/p.speedup + harness.Patience)
	for len(p.query(expr)) == 0 {
		if time.Now().After(deadline) {
			p.t.Fatalf("no result for %s; the alerts are %v", expr, p.query("ALERTS"))
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// awaitAlert waits for an alert to fire, with the given label matchers if any.
func (p *promServer) awaitAlert(name string, within time.Duration, matchers ...string) {
	p.t.Helper()
	began := time.Now()
	p.await(fmt.Sprintf(`ALERTS{alertname=%q, alertstate="firing", %s}`, name, strings.Join(matchers, ", ")), within)
	p.t.Logf("%s fired after %v", name, time.Since(began).Round(time.Second))
}

// wantOnly fails if any other alert has fired so far, or a rule could not be evaluated.
func (p *promServer) wantOnly(names ...string) {
	p.t.Helper()
	for _, s := range p.query(`last_over_time(ALERTS{alertstate="firing"}[1d])`) {
		if !slices.Contains(names, s.Metric["alertname"]) {
			p.t.Fatalf("unexpected alert: %v", s.Metric)
		}
	}
	var data struct {
		Groups []struct {
			Rules []struct{ Name, Health, LastError string }
		}
	}
	if err := p.api("rules", &data); err != nil || len(data.Groups) == 0 {
		p.t.Fatalf("no rules are loaded: %v", err)
	}
	for _, g := range data.Groups {
		for _, r := range g.Rules {
			if r.Health != "ok" {
				p.t.Errorf("the health of rule %s is %s: %s", r.Name, r.Health, r.LastError)
			}
		}
	}
}

var (
	labelValuesQuery = regexp.MustCompile(`^label_values\((.*), (\w+)\)$`)
	legendLabel      = regexp.MustCompile(`{{(\w+)}}`)
)

// checkDashboard runs every query of the dashboard, with the variables that are not
// in chosen at their defaults.
func (p *promServer) checkDashboard(chosen map[string]string) {
	p.t.Helper()
	d := loadDashboard(p.t)
	values := map[string]string{"__rate_interval": "1m"}
	expand := func(expr string) string { return os.Expand(expr, func(name string) string { return values[name] }) }
	for _, v := range d.Templating.List {
		if v.Type != "query" {
			continue
		}
		parts := labelValuesQuery.FindStringSubmatch(v.Query)
		if parts == nil {
			p.t.Fatalf("cannot evaluate the variable %s: %s", v.Name, v.Query)
		}
		options := p.query(expand(parts[1]))
		switch {
		case len(options) == 0:
			p.t.Fatalf("the variable %s finds no series: %s", v.Name, expand(parts[1]))
		case chosen[v.Name] != "":
			values[v.Name] = chosen[v.Name]
		case v.AllValue != "":
			values[v.Name] = v.AllValue
		default:
			values[v.Name] = options[0].Metric[parts[2]]
		}
	}
	for _, panel := range d.Panels {
		for _, target := range panel.Targets {
			samples := p.query(expand(target.Expr))
			if !slices.ContainsFunc(samples, func(s promSample) bool { return s.Value[1] != "NaN" }) {
				p.t.Errorf("panel %q has no data: %s", panel.Title, expand(target.Expr))
				continue
			}
			if chosen != nil { // the selection may have nothing with a legend's label
				continue
			}
			for _, label := range legendLabel.FindAllStringSubmatch(target.LegendFormat, -1) {
				if !slices.ContainsFunc(samples, func(s promSample) bool { return s.Metric[label[1]] != "" }) {
					p.t.Errorf("the legend of panel %q uses %s, which its query does not return", panel.Title, label[0])
				}
			}
		}
	}
}
