package harness

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Gateway is a real reverse proxy with its recipe from docs/gateways.
type Gateway struct {
	Name  string
	Files []string // below docs/gateways; the first one is what it is started with
	// args start it in the foreground in a folder that holds the files.
	args func(t *testing.T, dir string) []string
	// Closed changes its files so that nobody passes while the limiter is away.
	Closed *strings.Replacer
	// Away and hung are the statuses of its clients meanwhile: while nothing
	// listens, and while what listens does not answer.
	Away, Hung int
	// Token is the check token that it sends. Empty: the files stay as shown.
	Token string
	// BadToken is the status of its clients when the limiter refuses that token.
	BadToken int
	// Verbatim is set if it can only admit a request or relay the limiter's response. It
	// neither adds headers to the application's response nor changes a denial's status.
	Verbatim bool
}

// answered are the errors of Caddy that its file does something about.
var answered = regexp.MustCompile(`(?s)\n\n\t# Fail open.*?\n\t}\n`)

// Gateways lists the gateways that have a recipe.
var Gateways = []Gateway{
	{
		Name: "nginx", Files: []string{"nginx.conf"},
		args: func(t *testing.T, dir string) []string {
			t.Helper()
			main := fmt.Sprintf("pid %[1]s/pid; error_log stderr; events {} http { access_log off; types { text/html html; } client_body_temp_path %[1]s/a; proxy_temp_path %[1]s/b; "+
				"fastcgi_temp_path %[1]s/c; uwsgi_temp_path %[1]s/d; scgi_temp_path %[1]s/e; include %[1]s/nginx.conf; }\n", dir)
			if err := os.WriteFile(filepath.Join(dir, "main.conf"), []byte(main), 0o600); err != nil {
				t.Fatal(err)
			}
			return []string{"-e", "stderr", "-p", dir, "-c", filepath.Join(dir, "main.conf"), "-g", "daemon off; master_process off;"}
		},
		Closed: strings.NewReplacer("= @limit_open;", "= @limit_closed;"),
		Away:   http.StatusServiceUnavailable, Hung: http.StatusServiceUnavailable, BadToken: http.StatusServiceUnavailable,
	},
	{
		Name: "caddy", Files: []string{"Caddyfile"},
		args: func(*testing.T, string) []string {
			return []string{"run", "--config", "Caddyfile", "--adapter", "caddyfile"}
		},
		Closed: strings.NewReplacer(answered.FindString(read("Caddyfile")), "\n"),
		Away:   http.StatusBadGateway, Hung: http.StatusGatewayTimeout, BadToken: http.StatusServiceUnavailable,
	},
	{
		Name: "haproxy", Files: []string{"haproxy.cfg", "murmurate.lua"},
		args:   func(*testing.T, string) []string { return []string{"-db", "-f", "haproxy.cfg"} },
		Closed: strings.NewReplacer("local open = true", "local open = false"),
		Away:   http.StatusServiceUnavailable, Hung: http.StatusServiceUnavailable, BadToken: http.StatusServiceUnavailable,
	},
	{
		Name: "traefik", Files: []string{"traefik.yaml", "traefik-routes.yaml"},
		args:   func(*testing.T, string) []string { return []string{"--configFile", "traefik.yaml"} },
		Closed: strings.NewReplacer("[murmurate-open, ", "["),
		Away:   http.StatusBadGateway, Hung: http.StatusGatewayTimeout, BadToken: http.StatusUnauthorized,
		Verbatim: true,
	},
}

// read is a file of a gateway as the page shows it. One that is not there is
// noticed where it is needed.
func read(name string) string {
	text, _ := os.ReadFile(filepath.Join("../../docs/gateways", name))
	return string(text)
}

// Start runs the gateway before app and limiter, and returns its address.
func (g *Gateway) Start(t *testing.T, program, app, limiter string, change *strings.Replacer) string {
	t.Helper()
	dir := t.TempDir()
	addr := testkit.FreeAddr(t)
	ours := strings.NewReplacer("127.0.0.1:8000", addr, ":8000", addr[strings.LastIndexByte(addr, ':'):],
		"127.0.0.1:8001", testkit.FreeAddr(t), "127.0.0.1:8080", app, "127.0.0.1:7380", limiter, "abns@murmurate", "abns@"+addr)
	for _, name := range g.Files {
		text := change.Replace(read(name))
		changed := ours.Replace(text)
		if name == "nginx.conf" && g.Token != "" {
			changed = strings.ReplaceAll(changed, "CHECK_TOKEN", g.Token)
		}
		if name == "Caddyfile" {
			changed = "{\n\tadmin off\n\tauto_https off\n\tservers {\n\t\tprotocols h1 h2c\n\t}\n}\n" + changed
		}
		if name == "traefik.yaml" {
			changed += "global: {checkNewVersion: false, sendAnonymousUsage: false}\n"
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(changed), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command(program, g.args(t, dir)...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "HOME="+dir, "XDG_DATA_HOME="+dir, "XDG_CONFIG_HOME="+dir)
	if g.Token != "" {
		cmd.Env = append(cmd.Env, "CHECK_TOKEN="+g.Token)
	}
	RunUntilCleanup(t, cmd)
	testkit.Eventually(t, g.Name+" to listen", func() bool {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return false
		}
		return conn.Close() == nil
	})
	if g.Name == "traefik" {
		// Traefik answers 404 until it has loaded its routes. The limiter refuses
		// headers of this size, so the probe charges nothing.
		probe := "X-Probe: " + strings.Repeat("a", 64<<10)
		testkit.Eventually(t, "traefik to load its routes", func() bool { return RawRequest(t, addr, "/", addr, probe) != http.StatusNotFound })
	}
	return addr
}

// Unchanged leaves a recipe as it is.
var Unchanged = strings.NewReplacer()

// Application counts whatever it is sent, and answers with all of a body at
// once.
func Application(t *testing.T, passed *atomic.Int64, body string) (addr string) {
	t.Helper()
	listener := testkit.Listen(t)
	var serving sync.WaitGroup
	t.Cleanup(func() { _ = listener.Close(); serving.Wait() })
	answer := fmt.Sprintf("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() {
				defer conn.Close()
				_ = conn.SetDeadline(time.Now().Add(Patience))
				request := bufio.NewReader(conn)
				length := int64(0)
				for line := ""; line != "\r\n"; {
					line, err = request.ReadString('\n')
					if err != nil {
						return
					}
					if value, ok := strings.CutPrefix(strings.ToLower(line), "content-length:"); ok {
						length, _ = strconv.ParseInt(strings.TrimSpace(value), 10, 64)
					}
				}
				passed.Add(1)
				_, _ = io.CopyN(io.Discard, request, length)
				_, _ = io.WriteString(conn, answer)
			})
		}
	})
	return listener.Addr().String()
}
