package clients

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// browserFetch is one call of fetch, and what the script should see of it.
type browserFetch struct {
	URL         string            `json:"url"`
	Method      string            `json:"method,omitempty"`
	Headers     map[string]string `json:"headers,omitempty"`
	Credentials string            `json:"credentials,omitempty"`
	// want matches "blocked", or the status, the readable headers and the body.
	want string
}

const browserPage = `<!doctype html><script type="module">
const seen = [];
for (const call of %s) {
  try {
    const response = await fetch(call.url, call);
    const headers = ["ratelimit", "retry-after", "www-authenticate", "link", "grpc-status"].filter(name => response.headers.has(name));
    seen.push(response.status + " [" + headers.join(" ") + "] " + await response.text());
  } catch {
    seen.push("blocked");
  }
}
await fetch("/seen", {method: "POST", body: JSON.stringify(seen)});
</script>`

// site is an origin whose page Chromium can open.
type site struct {
	origin string
	calls  chan []browserFetch
	seen   chan []string
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{calls: make(chan []browserFetch, 1), seen: make(chan []string, 1)}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		select {
		case calls := <-s.calls:
			list, _ := json.Marshal(calls)
			fmt.Fprintf(w, browserPage, list)
		case <-r.Context().Done():
		}
	})
	mux.HandleFunc("POST /seen", func(_ http.ResponseWriter, r *http.Request) {
		var seen []string
		if err := json.NewDecoder(r.Body).Decode(&seen); err != nil {
			t.Error(err)
		}
		s.seen <- seen
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	s.origin = server.URL
	return s
}

// run has a script of the site make the calls in order, and checks what it sees.
func (s *site) run(t *testing.T, calls []browserFetch) {
	t.Helper()
	harness.StartsProcesses(t)
	chromium := harness.Find(t, "chromium")
	dir := t.TempDir()
	cmd := exec.Command(chromium, "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--no-proxy-server",
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--enable-logging=stderr", "--user-data-dir="+dir, s.origin)
	var log bytes.Buffer
	cmd.Env = append(os.Environ(), "HOME="+dir, "XDG_CONFIG_HOME="+dir, "XDG_CACHE_HOME="+dir)
	cmd.Stderr = &log
	cmd.WaitDelay = harness.Patience
	harness.UseOwnProcessGroup(cmd)
	s.calls <- calls
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var seen []string
	select {
	case seen = <-s.seen:
	case <-time.After(4 * harness.Patience):
	}
	harness.KillProcessGroup(cmd) // with its helper processes
	_ = cmd.Wait()
	if len(seen) != len(calls) {
		t.Fatalf("the script reported %d of %d calls; Chromium said:\n%s", len(seen), len(calls), &log)
	}
	for i, call := range calls {
		if !regexp.MustCompile("^" + call.want).MatchString(seen[i]) {
			t.Errorf("call %d, %s %s: the script saw %q, want %q", i+1, call.Method, call.URL, seen[i], call.want)
		}
	}
	if t.Failed() {
		t.Logf("Chromium said:\n%s", &log)
	}
}
