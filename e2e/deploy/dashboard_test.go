package deploy

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The dashboard passes its tests in Chromium, against the demo and against single nodes.
// The tests are in observe/dashboard/test.
func TestDeployDashboard(t *testing.T) {
	harness.Deployment(t)
	runInChromium(t, "test")
}

// A daemon that joins a fleet of embedded nodes shows whom they have denied, and a healthy cluster.
func TestDeployDashboardOfEmbeddedFleet(t *testing.T) {
	harness.Deployment(t)
	var join []string
	var logins []http.Handler
	for _, name := range []string{"app1", "app2", "app3"} {
		node, err := murmurate.Start(t.Context(), murmurate.Options{Name: name, Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0", Join: join})
		testkit.Must(t, err)
		t.Cleanup(func() { _ = node.Close(context.Background()) })
		join = append(join, node.GossipAddr().String())
		logins = append(logins, node.Limit("5/h")(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	}

	denied := 0
	for i := range 300 {
		w := httptest.NewRecorder()
		logins[i%len(logins)].ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/login", nil))
		if w.Code == http.StatusTooManyRequests {
			denied++
		}
	}
	runInChromium(t, "test:embedded", "FLEET_JOIN="+join[0], "FLEET_DENIED="+strconv.Itoa(denied))
}

// runInChromium runs a script of the dashboard's package.json, with further environment variables.
func runInChromium(t *testing.T, script string, env ...string) {
	const dir = "../../observe/dashboard"
	npm := harness.Find(t, "npm")
	harness.Find(t, "chromium")
	if _, err := os.Stat(dir + "/node_modules"); err != nil {
		harness.NotInstalled(t, "observe/dashboard/node_modules (npm ci --prefix observe/dashboard)")
	}
	cmd := exec.CommandContext(t.Context(), npm, "run", "--silent", script)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "E2E_PROGRAM="+harness.Program(t))
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("\n%s", out) // with the time that a killed node took to show
}
