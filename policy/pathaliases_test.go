package policy

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/limiter"
)

// wantOutcomes compares the outcome of each request, which is written as "POST /login".
func wantOutcomes(t *testing.T, p Policy, want fields) {
	t.Helper()
	for line, key := range want {
		method, path, _ := strings.Cut(line, " ")
		if got := outcome(t, p, request{method: method, path: path}); got != key {
			t.Errorf("%s: %q, want %q", line, got, key)
		}
	}
}

func TestPathsOfOneHandlerShareAKey(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		match    Match
		key      string
		want     string
		requests []string
	}{
		"front controller": {Match{Path: "/login"}, "path", "path=/login", []string{
			"POST /index.php/login", "GET /index.php/login", "POST /INDEX.PHP/Login/", "POST //index.php//login", "POST /index%2Ephp/login",
			"POST /index.php%2Flogin", "POST /index.phplogin", "POST /x/../index.php/login?a=b.c", "POST /app_dev.php/login",
			"POST /dispatch.fcgi/login", "POST /index.php/login.json", "POST /login/index.php", "POST http://h/index.php/login"}},
		"front controller in a directory": {Match{Path: "/v1.0/login"}, "path", "path=/v1.0/login", []string{"POST /v1.0/index.php/login"}},
		"home page":                       {Match{Path: "/"}, "path", "path=/", []string{"GET /index.php", "GET /index.php/"}},
		"front controller and a wildcard": {Match{Path: "/**"}, "path", "path=/a/b", []string{"GET /index.php/a/b", "GET /a/index.php/b", "GET /a/b/index.php"}},
		"front controller and no match":   {Match{}, "path", "path=/a/b", []string{"GET /a/b", "GET /index.php/a/b"}},
		"front controller and a capture":  {Match{Path: "/{tenant}/**"}, "path:tenant", "path:tenant=acme", []string{"GET /index.php/acme/x"}},
		"script": {Match{Path: "/wp-login.php"}, "path", "path=/wp-login.php", []string{
			"POST /wp-login.php/x", "GET /wp-login.php/a/b.css", "POST /wp-login.php/x.php", "POST /WP-Login.PHP/x", "POST /wp-login.php%2Fx",
			"POST /wp-login.php/index.php/x", "POST /wp-login.php/x/../y"}},
		"script beside a wildcard": {Match{Paths: []string{"/api/**", "/a.php"}}, "path", "path=/a.php", []string{"GET /a.php/api/1"}},
		"any script":               {Match{Path: "/**/*.php"}, "path", "path=/d/a.php", []string{"GET /d/a.php/1", "GET /d/a.php/2.php"}},
		"index.php by name":        {Match{Path: "/index.php"}, "path", "path=/index.php", []string{"GET /index.php", "GET /index.php/x"}},
		"format": {Match{Path: "/login"}, "path", "path=/login", []string{
			"POST /login.json", "GET /login.xml", "GET /login.anything", "POST /login.css", "PUT /login.1", "POST /Login.json/", "POST /login%2Ejson",
			"POST /login.a%2Eb%2ec/", "POST /login.a%2Fb", "POST /login.;x", "POST /login.json?a=b.c", " /login.json"}},
		"format after a dot":       {Match{Path: "/graphql.json"}, "path", "path=/graphql.json", []string{"POST /graphql.json.x", "POST /graphql.json.x%2Ey"}},
		"format beside a wildcard": {Match{Paths: []string{"/login", "/login.*"}}, "path", "path=/login", []string{"POST /login.a", "POST /login.a%2Eb"}},
		"format after a capture":   {Match{Path: "/users/{id}/export"}, "path:id", "path:id=a.b", []string{"GET /users/a.b/export.csv"}},
		"format and an expression": {Match{PathRegex: `^/users/(?P<id>[^/.]+)$`}, "path:id", "path:id=7", []string{"GET /users/7.json", "GET /index.php/users/7"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, line := range c.requests {
				wantOutcomes(t, Policy{Match: c.match, Key: []string{c.key}}, fields{line: c.want})
			}
		})
	}
}

func TestAliasesLeaveOtherHandlersAlone(t *testing.T) {
	t.Parallel()
	for pattern, requests := range map[string][]string{
		"/login": {
			"GET /login.css", "HEAD /login.js", "GET /login.png", "GET /login.min.js", "GET /login.js.map", "GET /login.tar.gz", " /login.css",
			"POST /login.", "POST /login.a.b", "POST /login/x", "POST /login.json/x", "POST /login/.json", "POST /logins.json",
			"POST /blog/index.php/login", "POST /index.php/blog/login", "POST /index.php/login/x", "POST /index.html/login", "POST /a.phpx/login"},
		"/":                {"GET /index.php/about", "GET /about.php", "GET /index.php.bak", "GET /.env"},
		"/*":               {"GET /index.php/a/b"},
		"/v1":              {"GET /v1.1"},
		"/index.php":       {"GET /", "GET /about"},
		"/index.php/login": {"POST /login"},
		"/wp-login.php":    {"GET /wp-login", "GET /wp-login.phpx/a", "GET /blog/wp-login.php/x", "GET /index.php/x"},
	} {
		for _, line := range requests {
			wantOutcomes(t, Policy{Match: Match{Path: pattern}, Key: []string{"path"}}, fields{line: "-"})
		}
	}
}

// A node cannot know what a name with a dot means to the application, so such names stay apart.
func TestAliasesKeepTheKeysOfWildcards(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		paths []string
		key   string
		want  fields
	}{
		{[]string{"/users/{id}"}, "path:id", fields{"POST /users/ana.lee": "path:id=ana.lee", "GET /users/index.php": "path:id=index.php"}},
		{[]string{"/t/{id}/**"}, "path:id", fields{"GET /t/index.php/vip": "path:id=index.php", "GET /t/a.php/vip": "path:id=a.php"}},
		{[]string{"/{id}/**"}, "path:id", fields{"GET /index.phpvip/x": "path:id=index.phpvip"}},
		{[]string{"/**"}, "path", fields{"GET /a.json": "path=/a.json", "GET /api.php/users": "path=/api.php/users"}},
		{[]string{"/index.php/**"}, "path", fields{"GET /index.php/a": "path=/index.php/a"}},
		{[]string{"/report", "/report.pdf"}, "path", fields{"GET /report.pdf": "path=/report.pdf"}},
		{[]string{"/api.php", "/api.php/users"}, "path", fields{"GET /api.php/users": "path=/api.php/users"}},
	} {
		wantOutcomes(t, Policy{Match: Match{Paths: c.paths}, Key: []string{c.key}}, c.want)
	}
}

func TestAliasesExemptNothing(t *testing.T) {
	t.Parallel()
	const charged, exempt = "global", "exempt"
	styles := Match{Path: "/**/*.css"}
	for name, c := range map[string]struct {
		path   string
		exempt Match
		want   fields
	}{
		"another spelling": {"", Match{Path: "/health"}, fields{
			"GET /health": exempt, "GET /health.json": charged, "GET /index.php/health": charged, "GET /wp-login.php/health": charged}},
		"a suffix after a script": {"", styles, fields{"GET /a/b.css": exempt, "POST /wp-login.php/a.css": charged, "GET /index.php/a.css": charged}},
		"an expression":           {"", Match{PathRegex: `\.css$`}, fields{"GET /b.css": exempt, "POST /wp-login.php/a.css": charged}},
		"a format":                {"/login", styles, fields{"POST /login.css": charged, "POST /index.php/login.css": charged}},
		"a directory":             {"", Match{Path: "/static/**"}, fields{"GET /static/a.php/b": exempt, "POST /static/a.json": exempt, "GET /a.php/static/b": charged}},
		"a named script": {"/**", Match{Paths: []string{"/index.php/health", "/status.php/*.txt", "/**/*.css"}}, fields{
			"GET /index.php/health": exempt, "GET /status.php/a.txt": exempt, "GET /health": charged}},
		"a named file": {"/search", Match{Paths: []string{"/search.html", "/static/**"}}, fields{"GET /search.html": exempt, "GET /search.json": charged}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantOutcomes(t, Policy{Match: Match{Path: c.path}, Key: []string{"global"}, Exempt: []Exemption{{Match: c.exempt}}}, c.want)
		})
	}
}

type requestInApplication struct {
	request
	app string
}

func (r requestInApplication) Paths() httpsyntax.Paths { return httpsyntax.Paths{App: r.app} }

func TestAFormatIsNotExemptInAnApplicationWithAPrefix(t *testing.T) {
	t.Parallel()
	p := Policy{Match: Match{Path: "/**/login"}, Key: []string{"global"}, Exempt: []Exemption{{Path: "/**/*.css"}}}
	r := requestInApplication{request{method: "POST", path: "/api/login.css"}, "/login.css"}
	if got := outcome(t, p, r); got != "global" {
		t.Errorf("got %q, want it charged", got)
	}
}

func TestAliasesAndOverrides(t *testing.T) {
	t.Parallel()
	limits := []limiter.Limit{perMinute("", 1)}
	t.Run("an override of the former key still applies", func(t *testing.T) {
		t.Parallel()
		s := mustSet(t, Policy{Name: "p", Key: []string{"path"}, Limits: limits, Overrides: []Override{{Key: "/index.php/a", Unlimited: true}}})
		for path, want := range map[string]bool{"/index.php/a": true, "/a": false} {
			if a := apply(t, s, request{path: path}, MatchOptions{}); a.Unlimited != want {
				t.Errorf("%s: unlimited is %t", path, a.Unlimited)
			}
		}
	})
	t.Run("a block holds for any reading behind a front controller", func(t *testing.T) {
		t.Parallel()
		s := mustSet(t, Policy{Name: "p", Match: Match{Path: "/t/{id}/**"}, Key: []string{"path:id"}, Limits: limits,
			Overrides: []Override{{Key: "eve", Blocked: true}, {Key: "vip", Unlimited: true}}})
		if a := apply(t, s, request{path: "/index.php/t/eve/../vip"}, MatchOptions{}); !a.Blocked || a.Unlimited {
			t.Errorf("%+v", a)
		}
	})
}

func TestAnExtensionAllocatesNothing(t *testing.T) {
	s, r := hundredPolicies(t)
	buf := make([]Applied, 0, 4)
	allocations := func(suffix string) float64 {
		c := &constant{r, r.Addr(), r.IPKey()}
		c.path += suffix
		return testing.AllocsPerRun(100, func() { _, _ = s.Match(buf, c, MatchOptions{}) })
	}
	plain := allocations("")
	for _, suffix := range []string{".json", ".css", ".php", "/index.php"} {
		if got := allocations(suffix); got > plain {
			t.Errorf("with %s: %v allocations, want %v", suffix, got, plain)
		}
	}
}
