package clients

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// routerPolicies admit one request for each API key and handler.
const routerPolicies = `
http: {trusted_proxies: [127.0.0.1]}
policies:
  - name: pages
    match: {path: [/login, /wp-login.php, /search, "/users/{id}"]}
    key: [header:X-Api-Key, path]
    limits: [{algorithm: sliding_log, rate: 1/h}]
    exempt: [{path: /**/*.css}]
  - name: health
    match: {path: /health}
    key: [header:X-Api-Key]
    limits: [{algorithm: sliding_log, rate: 1/h}]
    exempt: [{path: /health}]
`

// routedHandler is a handler of an application in e2e/testdata/routers.
type routedHandler struct {
	name, method, path string
	others             []string // further paths that reach it
}

var (
	phpHandlers = []routedHandler{
		{"login", "POST", "/login", []string{"/index.php/login", "/index.php/login/", "/index.php/%6Cogin", "/index%2Ephp/login"}},
		{"wp-login", "POST", "/wp-login.php", []string{"/wp-login.php/x", "/wp-login.php/", "/wp-login.php/a/b.css", "/wp-login.php/x.php", "/wp-login.php%2Fx"}},
	}
	railsHandlers = []routedHandler{
		{"login", "POST", "/login", []string{"/login.json", "/login.xml/", "/login.css", "/login.1", "/login.a%2Fb", "/login.;a"}},
		{"search", "GET", "/search", []string{"/search.json", "/search.anything"}},
	}
)

// startPHP starts PHP's own server. If recipe is set, every script first asks limiter as the guide shows.
func startPHP(t *testing.T, limiter *harness.Node, recipe bool) (addr string) {
	t.Helper()
	if exec.Command(harness.Find(t, "php"), "-r", "require 'Symfony/Component/HttpFoundation/autoload.php';").Run() != nil {
		harness.NotInstalled(t, "php-symfony-http-foundation")
	}
	sh := newGuideShell(t)
	options := " -t " + sh.abs("../testdata/routers")
	if recipe {
		options += " -d auto_prepend_file=" + writeRecipe(t, limiter, "limit.php", "first.php", func(text string) string {
			return text + "enforceLimits();\n"
		})
	}
	addr = testkit.FreeAddr(t)
	sh.start(exec.CommandContext(t.Context(), "php", strings.Fields("-S "+addr+options)...))
	return addr
}

// startRails is like startPHP for Rails' router.
func startRails(t *testing.T, limiter *harness.Node, recipe bool) (addr string) {
	t.Helper()
	if exec.Command(harness.Find(t, "ruby"), "-e", "gem 'actionpack'").Run() != nil {
		harness.NotInstalled(t, "ruby-actionpack")
	}
	sh := newGuideShell(t)
	config := writeRecipe(t, limiter, "config.ru", "config.ru", func(text string) string {
		text, _, _ = strings.Cut(text, "\nrun ")
		if !recipe {
			text = ""
		}
		return fmt.Sprintf("%s\nrequire %q\nrun ROUTES\n", text, sh.abs("../testdata/routers/rails.rb"))
	})
	addr = testkit.FreeAddr(t)
	host, port, _ := strings.Cut(addr, ":")
	sh.start(exec.CommandContext(t.Context(), harness.Find(t, "rackup"), "-o", host, "-p", port, config))
	return addr
}

// writeRecipe writes a changed copy of a file in examples/languages that calls limiter, and returns its path.
func writeRecipe(t *testing.T, limiter *harness.Node, name, copyName string, change func(string) string) string {
	t.Helper()
	text := string(testkit.Value(os.ReadFile("../../examples/languages/" + name)))
	text = strings.ReplaceAll(text, "127.0.0.1:7380", limiter.HTTP)
	path := filepath.Join(t.TempDir(), copyName)
	testkit.Must(t, os.WriteFile(path, []byte(change(text)), 0o600))
	return path
}

func startRouterLimiter(t *testing.T) *harness.Node {
	t.Helper()
	limiter := harness.Start(t, harness.Setup{Name: "limiter", Args: []string{"--config", harness.TempFile(t, routerPolicies)}})
	limiter.AwaitReady()
	return limiter
}

// wantOneCounter requires that each path reaches its handler at addr, and is denied once the
// plain path has used the limit. Each run needs a name of its own.
func wantOneCounter(t *testing.T, addr, run string, handlers []routedHandler) {
	t.Helper()
	for _, h := range handlers {
		spent := run + h.name
		if got := harness.Request(t, addr, h.method, h.path, "X-Api-Key", spent); got.Header.Get("X-Handler") != h.name {
			t.Fatalf("%s: status %d, and its handler did not run", h.path, got.StatusCode)
		}
		for i, path := range h.others {
			if got := harness.Request(t, addr, h.method, path, "X-Api-Key", fmt.Sprint(spent, i)); got.Header.Get("X-Handler") != h.name {
				t.Errorf("%s with a new key: status %d, and the handler of %s did not run", path, got.StatusCode, h.path)
			}
			if got := harness.Request(t, addr, h.method, path, "X-Api-Key", spent); got.StatusCode != http.StatusTooManyRequests {
				t.Errorf("%s with a spent key: status %d, want 429", path, got.StatusCode)
			}
		}
	}
}

// wantNoDenials requires that a client can get each path repeatedly.
func wantNoDenials(t *testing.T, addr string, paths ...string) {
	t.Helper()
	for _, path := range paths {
		for range 2 {
			if got := harness.Request(t, addr, "GET", path, "X-Api-Key", "innocent"); got.StatusCode == http.StatusTooManyRequests {
				t.Errorf("%s is denied", path)
			}
		}
	}
}

func TestRecipesCountEveryPathOfAHandler(t *testing.T) {
	t.Parallel()
	t.Run("php", func(t *testing.T) {
		t.Parallel()
		addr := startPHP(t, startRouterLimiter(t), true)
		wantOneCounter(t, addr, "php", phpHandlers)
		wantNoDenials(t, addr, "/", "/index.php", "/index.php/about", "/index.php/login/help")
	})
	t.Run("rails", func(t *testing.T) {
		testkit.FullOnly(t)
		t.Parallel()
		addr := startRails(t, startRouterLimiter(t), true)
		wantOneCounter(t, addr, "rails", railsHandlers)
		wantOneCounter(t, addr, "only the recipe knows", []routedHandler{
			{"search", "GET", "/search", []string{"/search.css", "/search.js", "/search.a%2Eb"}},
			{"user", "GET", "/users/7", []string{"/users/7.json", "/users/7.a/"}},
			{"health", "GET", "/health.json", []string{"/health.xml"}},
		})
		wantNoDenials(t, addr, "/health", "/assets/login.css", "/logins.json")
	})
}

func TestGatewaysCountEveryPathOfAHandler(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, app := range map[string]struct {
		start    func(*testing.T, *harness.Node, bool) string
		handlers []routedHandler
	}{"php": {startPHP, phpHandlers}, "rails": {startRails, railsHandlers}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			limiter := startRouterLimiter(t)
			appAddr := app.start(t, limiter, false)
			for _, g := range harness.Gateways {
				t.Run(g.Name, func(t *testing.T) {
					addr := g.Start(t, harness.Find(t, g.Name), appAddr, limiter.HTTP, harness.Unchanged)
					wantOneCounter(t, addr, g.Name, app.handlers)
					wantNoDenials(t, addr, "/login.js", "/login.png", "/index.php/about")
				})
			}
			t.Run("the calls of Envoy's ext_authz", func(t *testing.T) { wantOneCounterForEnvoy(t, limiter, app.handlers) })
		})
	}
}

// wantOneCounterForEnvoy makes the calls of the guide's recipe for Envoy, which appends the client's path.
func wantOneCounterForEnvoy(t *testing.T, limiter *harness.Node, handlers []routedHandler) {
	t.Helper()
	for _, h := range handlers {
		want := http.StatusOK
		for _, path := range append([]string{h.path}, h.others...) {
			got := harness.Request(t, limiter.HTTP, h.method, "/gateway/timeout=1s"+path, "X-Forwarded-Uri", path, "X-Api-Key", "envoy")
			if got.StatusCode != want {
				t.Errorf("%s: status %d, want %d", path, got.StatusCode, want)
			}
			want = http.StatusTooManyRequests
		}
	}
}
