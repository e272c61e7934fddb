package clients

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// nginxWith starts the nginx recipe with more locations, before a limiter that
// admits limit requests. ROOT in locations is a directory with two files.
func nginxWith(t *testing.T, limit int, locations string) (addr string) {
	t.Helper()
	g := harness.Gateways[0]
	program := harness.Find(t, g.Name)
	root := t.TempDir()
	for _, name := range []string{"index.html", "page.html"} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	config := fmt.Sprintf("policies: [{name: all, match: {path: /**}, key: [global], limits: [{algorithm: sliding_log, rate: %d/h}]}]", limit)
	limiter := harness.Start(t, harness.Setup{Name: g.Name, Args: []string{"--config", harness.TempFile(t, config)}})
	limiter.AwaitReady()
	change := strings.NewReplacer("    location / {", strings.ReplaceAll(locations, "ROOT", root)+"\n    location / {")
	return g.Start(t, program, harness.Application(t, new(atomic.Int64), ""), limiter.HTTP, change)
}

// nginx repeats auth_request after each internal redirect. The recipe charges
// once, and the client still gets the headers of that check.
func TestNginxChargesInternalRedirectsOnce(t *testing.T) {
	t.Parallel()
	paths := []string{"/site/", "/spa/a", "/named/a", "/php/a", "/chain/a", "/missing/a", "/rewritten/a", "/site/page.html"}
	addr := nginxWith(t, len(paths), `
		location /site/      { alias ROOT/; index index.html; }
		location /spa/       { root ROOT; try_files $uri /site/page.html; }
		location /named/     { root ROOT; try_files $uri @app; }
		location /php/       { root ROOT; try_files $uri /index.php?$args; }
		location /chain/     { root ROOT; try_files $uri /site/; }
		location /missing/   { root ROOT; error_page 404 = /site/page.html; }
		location /rewritten/ { rewrite ^ /site/ last; }
		location @app        { proxy_pass http://127.0.0.1:8080; }`)
	for i, path := range paths {
		resp := harness.Request(t, addr, "GET", path)
		limit := resp.Header.Values("RateLimit")
		want := fmt.Sprintf(";r=%d;", len(paths)-1-i)
		if resp.StatusCode != http.StatusOK || len(limit) != 1 || strings.Count(limit[0], "r=") != 1 || !strings.Contains(limit[0], want) {
			t.Errorf("%s: status %d, RateLimit %q, want 200 with %s", path, resp.StatusCode, limit, want)
		}
	}
	if got := harness.Request(t, addr, "GET", "/spa/a").StatusCode; got != http.StatusTooManyRequests {
		t.Errorf("beyond the limit: status %d", got)
	}
}

// Errors that nginx raises itself are not taken for answers of the limiter.
func TestNginxKeepsItsOwnErrors(t *testing.T) {
	t.Parallel()
	addr := nginxWith(t, 100, `
		location /denied    { deny all; }
		location /returned  { return 403; }
		location /listing/  { alias ROOT/; index none.html; }
		location /password  { auth_basic staff; auth_basic_user_file ROOT/page.html; }
		location /broken    { return 500; }
		location /loop      { root ROOT; try_files $uri /loop; }`)
	for path, want := range map[string]int{
		"/denied": 403, "/returned": 403, "/listing/": 403, "/password": 401, "/broken": 500, "/loop": 500, "/murmurate": 404,
	} {
		resp := harness.Request(t, addr, "GET", path)
		if resp.StatusCode != want || resp.Header.Get("Retry-After") != "" || resp.Header.Get("Content-Type") != "text/html" {
			t.Errorf("%s: status %d, want %d; headers %v", path, resp.StatusCode, want, resp.Header)
		}
		if challenge := resp.Header.Get("WWW-Authenticate"); want == 401 && challenge != `Basic realm="staff"` {
			t.Errorf("%s: WWW-Authenticate %q", path, challenge)
		}
	}
}
