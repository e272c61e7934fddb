package compat

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// requests run in order. RECEIPT and LEASE stand for the last ones returned.
var requests = []struct{ name, method, path, body string }{
	{"index", "GET", "/", ""},
	{"check", "POST", "/v1/check", `{"policy":"search","key":"k"}`},
	{"peek", "POST", "/v1/check", `{"policy":"search","key":"k","peek":true}`},
	{"denial", "POST", "/v1/check", `{"policy":"search","key":"k","cost":2}`},
	{"attributes", "POST", "/v1/check", `{"attributes":{"method":"GET","host":"h","path":"/search","ip":"203.0.113.9","headers":{"X-Plan":"unknown"}}}`},
	{"inline", "POST", "/v1/check", `{"key":"k","limit":{"name":"mails","algorithm":"fixed_window","rate":"100/day"}}`},
	{"explain", "POST", "/v1/check?explain=1", `{"attributes":{"path":"/search","headers":{"X-Api-Key":"leaked"}}}`},
	{"unknown policy", "POST", "/v1/check", `{"policy":"none","key":"k"}`},
	{"batch", "POST", "/v1/check/batch", `{"checks":[{"policy":"search","key":"a"},{"policy":"none","key":"a"}]}`},
	{"receipt", "POST", "/v1/check", `{"policy":"uploads","key":"k","cost":1000,"receipt":true}`},
	{"settle", "POST", "/v1/settle", `{"receipt":"RECEIPT","cost":812}`},
	{"acquire", "POST", "/v1/acquire", `{"policy":"uploads","key":"k","ttl_ms":120000}`},
	{"renew", "POST", "/v1/renew", `{"lease":"LEASE"}`},
	{"release", "POST", "/v1/release", `{"lease":"LEASE"}`},
	{"key", "GET", "/v1/keys/search/k?tier=pro", ""},
	{"quota", "GET", "/v1/keys/uploads/k", ""},
	{"reset", "DELETE", "/v1/keys/search/k", ""},
	{"set override", "PUT", "/v1/overrides/search/k", `{"limits":[{"rate":"20/h"}],"expires_in":"24h"}`},
	{"get override", "GET", "/v1/overrides/search/k", ""},
	{"list overrides", "GET", "/v1/overrides?policy=search", ""},
	{"remove override", "DELETE", "/v1/overrides/search/k", ""},
	{"policies", "GET", "/v1/policies", ""},
	{"cluster", "GET", "/v1/cluster?policy=search&key=k", ""},
	{"evict self", "DELETE", "/v1/members/n1?force=1", ""},
	{"gateway", "GET", "/gateway", ""},
	{"gateway path", "GET", "/gateway/search", ""},
	{"gateway denial", "GET", "/gateway?deny_status=403", ""},
	{"livez", "GET", "/livez", ""},
	{"readyz", "GET", "/readyz?verbose", ""},
}

// commands run in order, after requests.
var commands = []string{
	"check c --policy search --cost 2", "check c --policy search --peek", "check c --policy none",
	"reset c --policy search", "quota k --policy uploads",
	"override set c --policy search --limit 9/h --expires 7d", "override list", "override rm c --policy search",
	"members", "ring", "ring --key c", "healthcheck", "config validate testdata/settings.yaml",
}

func TestRunningNode(t *testing.T) {
	t.Parallel()
	f, url := facts{}, serve(t)
	tokens := map[string]string{}
	for _, r := range requests {
		body := strings.NewReplacer("RECEIPT", tokens[".receipt"], "LEASE", tokens[".lease"]).Replace(r.body)
		resp, text := request(t, r.method, url+r.path, body)
		f.addf("%s: %s %s returns %d %q", r.name, r.method, r.path, resp.StatusCode, resp.Header.Get("Content-Type"))
		for header := range resp.Header {
			if header != "Content-Length" {
				f.addf("%s: header %s", r.name, header)
			}
		}
		walk("", f.addFields(r.name, text), func(path string, value any) { tokens[path], _ = value.(string) })
	}
	for _, command := range commands {
		text, code := run(t, []string{"MURMURATE_SERVER=" + url}, strings.Fields(command+" -o json")...)
		f.addf("murmurate %s: exits with %d", command, code)
		f.addFields("murmurate "+command, text)
	}
	_, text := request(t, "GET", url+"/metrics", "")
	f.addMetrics(text)

	_, text = request(t, "GET", url+"/openapi.json", "")
	spec := parseJSON(t, text)
	for name, schema := range spec["components"].(map[string]any)["schemas"].(map[string]any) {
		f.addSchema("openapi: "+name, spec, schema)
	}
	f.compare(t, "node.txt")
}

// addFields adds the fields and their types if text is JSON, and returns its value.
func (f facts) addFields(name, text string) (value any) {
	if json.Unmarshal([]byte(text), &value) == nil {
		walk("", value, func(path string, scalar any) { f.addf("%s: field %s is %T", name, path, scalar) })
	}
	return value
}

var (
	metricType   = regexp.MustCompile(`(?m)^# TYPE (murmurate_.*)`)
	metricSeries = regexp.MustCompile(`(?m)^murmurate_\w+(\{.*\})?`)
	versionLabel = regexp.MustCompile(`version="[^"]*"`)
)

func (f facts) addMetrics(text string) {
	for _, m := range metricType.FindAllStringSubmatch(text, -1) {
		f.addf("metric: %s", m[1])
	}
	for _, series := range metricSeries.FindAllString(text, -1) {
		f.addf("metric: %s", versionLabel.ReplaceAllString(series, "version"))
	}
}

// serve starts a node and returns its URL when it is ready.
func serve(t *testing.T) (url string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binary, "serve", "--config", "testdata/serve.yaml", "--name", "n1",
		"--data-dir", t.TempDir(), "--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--peer", "127.0.0.1:0")
	cmd.Env = []string{"MURMURATE_CLUSTER_DEADLINE=10s"} // a slow disk must not change a status
	cmd.Stderr = t.Output()
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		if address, ok := strings.CutPrefix(lines.Text(), "http "); ok {
			url = strings.TrimSpace(address)
		} else if strings.HasPrefix(lines.Text(), "ready") {
			return url
		}
	}
	t.Fatal("the node exited before it was ready")
	return ""
}

func request(t *testing.T, method, url, body string) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if req.URL.Path == "/gateway" {
		req.Header.Set("X-Forwarded-Method", "GET")
		req.Header.Set("X-Forwarded-Uri", "/search")
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(text)
}
