package configdiff

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/server"
	_ "github.com/murmurate/murmurate/server/envoy"
	_ "github.com/murmurate/murmurate/server/redis"
)

func TestMain(m *testing.M) {
	testkit.RaiseParallelism() // closing a server waits for late connections
	testkit.TuneForClusters()
	testkit.Main(m)
}

const (
	adminToken    = "the-token-of-the-administrator"
	loginSecret   = "the secret of the login service"
	partnerSecret = "the secret of the partner"
)

// node is a real node, which reads its configuration from a file. In that file, $DIR is its folder.
type node struct {
	t      *testing.T
	dir    string
	server *server.Server
	log    testkit.Log
	// flags take precedence over the file.
	flags map[string]any
}

// startNode starts a node whose file needs no addresses, token or data directory.
func startNode(t *testing.T, text string) *node {
	t.Helper()
	n := &node{t: t, dir: t.TempDir()}
	n.flags = map[string]any{
		"http.listen": "127.0.0.1:0", "cluster.gossip": "127.0.0.1:0", "cluster.peer": "127.0.0.1:0",
		"http.auth_tokens": []string{adminToken}, "node.data_dir": filepath.Join(n.dir, "data"),
		"cluster.insecure": true, // so that a node can join, whether or not the file has a secret
	}
	testkit.Must(t, n.restart(text))
	return n
}

// write writes a file into the node's folder, and returns its path.
func (n *node) write(name, text string) string {
	file := filepath.Join(n.dir, name)
	testkit.Must(n.t, os.WriteFile(file, []byte(strings.ReplaceAll(text, "$DIR", filepath.ToSlash(n.dir))), 0o600))
	return file
}

// restart stops the node if it runs, and starts it with text.
func (n *node) restart(text string) error {
	n.stop()
	file := n.write("murmurate.yaml", text)
	s, err := server.Start(n.t.Context(), server.Options{File: file, Env: []string{}, Settings: n.flags, LogOutput: &n.log})
	n.server = s
	n.t.Cleanup(n.stop)
	return err
}

// stop also lets go of the server. A finished subtest keeps its cleanup functions, and so would keep
// the server's tables until all subtests have ended.
func (n *node) stop() {
	if n.server != nil {
		testkit.Must(n.t, n.server.Close())
		n.server = nil
	}
}

func (n *node) reload(text string) error {
	n.write("murmurate.yaml", text)
	return n.server.Reload(n.t.Context(), "test")
}

func (n *node) outline(text string) diff.Outline {
	outline, _, err := config.Outline(config.Source{File: n.write("new.yaml", text), Env: []string{}})
	testkit.Must(n.t, err)
	return outline
}

// diff does what `murmurate config diff` does.
func (n *node) diff(text string) diff.Diff { return n.compare(n.outline(text)) }

func (n *node) compare(outline diff.Outline) (d diff.Diff) {
	w := n.post("/v1/config/diff", outline)
	if w.Code != http.StatusOK {
		n.t.Fatalf("status %d: %s", w.Code, w.Body)
	}
	testkit.Must(n.t, json.Unmarshal(w.Body.Bytes(), &d))
	return d
}

func (n *node) post(path string, body any) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, path, bytes.NewReader(testkit.Value(json.Marshal(body))))
	r.Header.Set("Authorization", "Bearer "+adminToken)
	return n.serve(r)
}

func (n *node) serve(r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	n.server.Handler().ServeHTTP(w, r)
	return w
}

// client sends the same request again and again. Its name and plan are in each place that a source can read.
type client struct {
	name, plan, address, issuer string
	// direct is set if the application calls /v1/check. Otherwise a gateway asks.
	direct bool
}

// proxy is the address from which the gateway connects.
const proxy = "192.0.2.1"

// ask returns the status of a check for a request below /prefix.
func (c client) ask(n *node, prefix string) int {
	secret := map[string]string{"login": loginSecret, "partner": partnerSecret}[c.issuer]
	claims := jwt.MapClaims{"iss": c.issuer, "aud": "api", "sub": c.name, "plan": c.plan, "seats": 2}
	token := testkit.Value(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret)))
	headers := map[string]string{
		"Authorization": "Bearer " + token, "X-Customer": c.name, "X-Plan": c.plan, "Cookie": "customer=" + strings.TrimSpace(c.name),
	}
	path := fmt.Sprintf("/%s/%s/Files?customer=%s", prefix, strings.TrimSpace(c.name), strings.ReplaceAll(c.name, " ", "+"))

	if c.direct {
		attributes := map[string]any{
			"ip": c.address, "method": "GET", "host": "api.test", "path": path, "headers": headers,
			"customer": c.name, "plan": c.plan, "seats": "2",
		}
		return n.post("/v1/check", map[string]any{"attributes": attributes}).Code
	}
	r := httptest.NewRequest(http.MethodGet, "/gateway/timeout=1m", nil)
	r.RemoteAddr = proxy + ":1234"
	for name, value := range headers {
		r.Header.Set(name, value)
	}
	r.Header.Set("X-Forwarded-Host", "api.test")
	r.Header.Set("X-Forwarded-Uri", path)
	r.Header.Set("X-Forwarded-For", c.address+", "+proxy) // a load balancer is on the gateway's host
	r.Header.Set("X-Murmurate-Token", adminToken)
	return n.serve(r).Code
}

// spend repeats the request until it is not admitted, and reports whether a limit has denied it.
func (c client) spend(n *node, prefix string) bool {
	const highestCount = 5
	for range highestCount + 1 {
		if status := c.ask(n, prefix); status != http.StatusOK {
			return status == http.StatusForbidden || status == http.StatusTooManyRequests
		}
	}
	return false
}
