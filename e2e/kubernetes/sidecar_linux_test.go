package kubernetes

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const npmPackage = "../../contrib/npm"

// deploySidecars runs a Node.js service with the fleet guide's sidecar.
func (r *row) deploySidecars() {
	r.t.Helper()
	r.front = r.newFront(sidecars)
	r.run(r.block(fleetGuide, "kubectl create secret"))

	spec := r.merge(r.block(fleetGuide, "initContainers"))
	app := r.merge(r.block(fleetGuide, "readinessProbe", "preStop"))
	delete(app, "env") // the application needs no setting
	mergeInto(app, r.merge("{name: api, image: '"+busyboxImage+"', resources: {requests: {cpu: 20m}}}"))
	app["command"] = []string{r.findNode(), "/app/app.mjs"}

	// There is no image with Node.js, so the container borrows the machine's.
	var volumes, mounts []object
	mount := func(from, to string) {
		name := fmt.Sprint("host-", len(volumes))
		volumes = append(volumes, object{"name": name, "hostPath": object{"path": from}})
		mounts = append(mounts, object{"name": name, "mountPath": to, "readOnly": true})
	}
	for _, dir := range []string{"/usr", "/lib", "/lib64", "/opt"} {
		if _, err := os.Stat(dir); err == nil {
			mount(dir, dir)
		}
	}
	mount(r.nodeJS, "/app")
	mount(testkit.Value(filepath.Abs(npmPackage+"/node_modules")), "/node_modules") // for Express
	app["volumeMounts"] = mounts
	spec["volumes"] = volumes
	spec["containers"] = []object{app}
	r.deployService(spec)
}

func (r *row) findNode() string {
	r.t.Helper()
	node := testkit.Value(filepath.EvalSymlinks(harness.Find(r.t, "node")))
	if !strings.HasPrefix(node, "/usr/") && !strings.HasPrefix(node, "/opt/") {
		harness.Unable(r.t, "the pods see only a Node.js in /usr or /opt, and the first on PATH is "+node)
	}
	return node
}

// buildNodeJSService returns a folder with the Node.js service, and with the client library of the working tree.
func buildNodeJSService(t *testing.T) string {
	t.Helper()
	if _, err := os.Stat(npmPackage + "/node_modules/express"); err != nil {
		harness.Unable(t, "Express is not installed: run .ci/install nodejs")
	}
	harness.Run(t, "", "npm", "run", "--prefix", npmPackage, "build")
	dir := t.TempDir()
	library := filepath.Join(dir, "node_modules/murmurate")
	testkit.Must(t, os.CopyFS(dir, os.DirFS("../testdata/kubernetes")), os.CopyFS(library+"/dist", os.DirFS(npmPackage+"/dist")))
	harness.WriteFile(t, library+"/package.json", harness.ReadFile(t, npmPackage+"/package.json"))
	return dir
}

func rowSidecar(r *row) {
	began := time.Now()
	r.deploySidecars()
	r.wantOneLimitWhenReady(began)

	p := r.pods()[0]
	conn, err := harness.DialInside(r.network)(r.ctx, "tcp", net.JoinHostPort(p.Status.PodIP, "7380"))
	if err == nil {
		conn.Close()
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		r.t.Errorf("connecting to the node's API from outside its pod: got %v, want a refusal", err)
	}
	if config := r.run("kubectl exec " + p.name() + " -c murmurate -- /murmurate config print"); strings.Contains(config, "/var/lib/murmurate") {
		r.t.Errorf("the node has a data directory, which would vanish with its pod:\n%s", config)
	}
	r.playServiceDay()
}
