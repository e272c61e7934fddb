package server

import (
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe"
)

var (
	// pageMetric is the row of a metric: its name, type and labels.
	pageMetric = regexp.MustCompile("(?m)^\\| `(murmurate_[a-z_]+)` \\| ([a-z]+) \\|([^|]*)\\|")
	// scrapedType and scrapedSample are lines of a scrape.
	scrapedType   = regexp.MustCompile(`(?m)^# TYPE (murmurate_[a-z_]+) ([a-z]+)$`)
	scrapedSample = regexp.MustCompile(`(?m)^(murmurate_[a-z_]+)(?:\{(.*)\})? `)
	// listenerMetric matches those that the tests of server/redis and server/envoy compare.
	listenerMetric = regexp.MustCompile(`^murmurate_(redis|grpc|envoy|xds)_`)
	labelName      = regexp.MustCompile(`([a-z_]+)="`)
)

// metricForm is the type and the sorted labels of a metric.
type metricForm struct{ kind, labels string }

// scraped are the metrics of a node of which every one has something to tell.
func scraped(t *testing.T) map[string]metricForm {
	t.Helper()
	p := newPEMs(t, 1)
	d := startTestServer(t, `  tls: {`+p.settings()+`}
policies:
  - name: p
    key: [global]
    limits: [{name: a, algorithm: sliding_log, rate: 1/h}, {name: b, algorithm: quota, rate: 100/month}]
    durable: false
    tiers: {by: attr:plan, sets: [{name: pro, limits: [{name: a, algorithm: sliding_log, rate: 2/h}]}]}
  - {name: teams, match: {path: /teams}, key: [attr:team], limits: [{algorithm: sliding_log, rate: 1/h}]}
`)
	client := p.client()
	send := func(method, path, body string) string {
		request, err := http.NewRequestWithContext(t.Context(), method, d.URL()+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		response, err := client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	for range 2 { // the second is denied
		send(http.MethodPost, "/v1/check", `{"attributes":{"plan":"gold"}}`)
	}
	send(http.MethodPost, "/v1/check", `{"policy":"teams","attributes":{}}`)
	text := send(http.MethodGet, "/metrics", "")
	metrics := make(map[string]metricForm)
	for _, m := range scrapedType.FindAllStringSubmatch(text, -1) {
		metrics[m[1]] = metricForm{kind: m[2]}
	}
	for _, m := range scrapedSample.FindAllStringSubmatch(text, -1) {
		if form, typed := metrics[m[1]]; typed { // or it is a part of a histogram
			metrics[m[1]] = metricForm{form.kind, labelNames(labelName, m[2])}
		}
	}
	return metrics
}

// labelNames are those that name finds in text, in order.
func labelNames(name *regexp.Regexp, text string) string {
	var names []string
	for _, m := range name.FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// The page on metrics lists what a scrape shows, no more and no less, and the
// values of the labels that have few.
func TestMetricsPage(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile("../docs/reference/monitoring.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(content)
	quoted := regexp.MustCompile("`([a-z_]+)`")
	told := make(map[string]metricForm)
	for _, m := range pageMetric.FindAllStringSubmatch(page, -1) {
		told[m[1]] = metricForm{m[2], labelNames(quoted, m[3])}
	}
	shown := scraped(t)
	for name, form := range shown {
		if told[name] != form {
			t.Errorf("docs/reference/monitoring.md says %+v of %s, a scrape %+v", told[name], name, form)
		}
	}
	for name := range told {
		if _, ok := shown[name]; !ok && !listenerMetric.MatchString(name) {
			t.Errorf("docs/reference/monitoring.md lists %s, which no scrape shows", name)
		}
	}
	values := []string{
		observe.ResultAllowed, observe.ResultDenied, observe.ResultShadowDenied, observe.ResultError,
		observe.ResultSettled, observe.ResultRefused, observe.ResultFailed, observe.InlinePolicy, observe.UnknownPolicy,
		"(other)", "in", "out", "owned", "replicas", "shares", "http", "http_client_ca", "peer", "peer_ca",
	}
	for _, s := range limiter.Sources() {
		values = append(values, s.String())
	}
	for _, s := range cluster.States() {
		values = append(values, s.String())
	}
	for _, value := range append(values, forwards()...) {
		if !strings.Contains(page, "`"+value+"`") {
			t.Errorf("docs/reference/monitoring.md does not say `%s`", value)
		}
	}
}
