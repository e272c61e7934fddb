package kubernetes

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	apiServer = "https://127.0.0.1:6443"

	// patience bounds each command and each wait. The longest is a rollout of the chart's Deployment.
	patience = 5 * time.Minute
)

// job is what all clusters and rows of a run share.
type job struct {
	ctx      context.Context // ends at an interrupt
	current  product
	previous product
	images   string // a folder of archives
	nodeJS   string // a folder with the Node.js service, if a row needs it
	path     string // the PATH with the programs of Kubernetes
	plugins  string // the folder of the network plugins
	logs     string // a folder that outlasts a failure
}

// findPrograms checks that the machine can run Kubernetes. The folders that .ci/install has filled
// go first on a PATH of their own, because other tests use other builds of etcd and Helm.
func (j *job) findPrograms(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		harness.Unable(t, "a kubelet needs root")
	}
	if _, err := os.Stat("/proc/sys/net/bridge"); err != nil {
		harness.Unable(t, "Services need the kernel module br_netfilter: run modprobe br_netfilter")
	}
	for _, name := range []string{"buildah", "ip", "nft", "nsenter", "openssl", "unshare"} {
		harness.Find(t, name)
	}
	tools := filepath.Join(testkit.Value(os.UserCacheDir()), "murmurate", "tools")
	for _, group := range []string{"kubelet", "helm3", "containerd"} {
		if _, err := os.Stat(tools + "-" + group + "/.packages"); err != nil {
			harness.Unable(t, "Kubernetes is not installed: run .ci/install kubelet")
		}
	}
	j.path = strings.Join([]string{tools + "-kubelet/bin", tools + "-containerd/usr/bin", tools + "-containerd/usr/sbin",
		tools + "-containerd/bin", os.Getenv("PATH"), "/usr/sbin", "/sbin"}, ":")
	j.plugins = tools + "-containerd/usr/lib/cni"
}

// find returns the path of a program on the job's PATH.
func (j *job) find(t *testing.T, name string) string {
	t.Helper()
	for _, dir := range filepath.SplitList(j.path) {
		if found, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return found
		}
	}
	harness.NotInstalled(t, name)
	return ""
}

// await polls until missing returns no error. It fails the test with the last error. A condition
// that is cheap to test is seen within 20 ms, and one that runs a program is tested less often.
func (j *job) await(t *testing.T, what string, missing func() error) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for {
		began := time.Now()
		err := missing()
		if err == nil {
			return
		}
		if j.ctx.Err() != nil {
			t.Fatal("interrupted")
		}
		if time.Now().After(deadline) {
			t.Fatalf("waited %v for %s: %v", patience, what, err)
		}
		time.Sleep(min(20*time.Millisecond+100*time.Since(began), 2*time.Second))
	}
}

// cluster is a running Kubernetes.
type cluster struct {
	*job
	network string // the name of its network namespace
	dir     string // is deleted with the cluster
	token   string
	api     *http.Client
}

// startCluster runs a Kubernetes until the test ends. The family is ipv4 or ipv6.
func (j *job) startCluster(t *testing.T, family string) *cluster {
	t.Helper()
	began := time.Now()
	c := &cluster{
		job:     j,
		network: fmt.Sprintf("murmurate-%d-kubernetes-%s", os.Getpid(), family),
		dir:     testkit.Value(os.MkdirTemp("", "murmurate-machine-")),
		token:   rand.Text(),
	}
	logs := filepath.Join(j.logs, "machine-"+family)
	testkit.Must(t, os.Mkdir(logs, 0o755),
		os.Symlink(logs, c.file("log")), os.Symlink(j.images, c.file("images")), os.Symlink(j.plugins, c.file("cni")))
	c.writeCredentials(t)
	ended := c.runMachine(t, family, filepath.Join(logs, "boot.log"))

	j.await(t, "Kubernetes to start; see "+logs, func() error {
		if harness.IsClosed(ended) {
			t.Fatalf("the machine did not boot:\n%s", harness.ReadFile(t, filepath.Join(logs, "boot.log")))
		}
		if _, err := os.Stat(c.file("booted")); err != nil {
			return err
		}
		return c.checkNode()
	})
	t.Logf("Kubernetes with %s is ready after %.0f s", family, time.Since(began).Seconds())
	return c
}

func (c *cluster) file(name string) string { return filepath.Join(c.dir, name) }

// writeCredentials gives all programs one certificate and one administrator's token.
func (c *cluster) writeCredentials(t *testing.T) {
	t.Helper()
	cert, key := testkit.SelfSigned(t, func(cert *x509.Certificate) {
		cert.Subject.CommonName = "machine"
		cert.NotAfter = time.Now().Add(24 * time.Hour)
	})
	harness.WriteFile(t, c.file("tls.crt"), string(cert))
	harness.WriteFile(t, c.file("tls.key"), string(key))
	harness.WriteFile(t, c.file("tokens"), c.token+",admin,admin,system:masters\n")
	harness.WriteFile(t, c.file("kubeconfig"), c.kubeconfig("default"))

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	c.api = &http.Client{Transport: &http.Transport{
		DialContext: harness.DialInside(c.network), TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true,
	}}
}

func (c *cluster) kubeconfig(namespace string) string {
	return fmt.Sprintf(`apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: test, user: {token: %q}}]
contexts: [{name: test, context: {cluster: test, user: test, namespace: %q}}]
current-context: test
`, apiServer, c.file("tls.crt"), c.token, namespace)
}

// runMachine starts the script machine/run, and returns a channel that is closed when it has ended.
func (c *cluster) runMachine(t *testing.T, family, logFile string) chan struct{} {
	t.Helper()
	log := testkit.Value(os.Create(logFile))
	defer log.Close()
	cmd := exec.Command(testkit.Value(filepath.Abs("machine/run")), c.network, c.dir, family)
	cmd.Env = []string{"PATH=" + c.path}
	cmd.Stdout = log
	cmd.Stderr = log
	// Ctrl-C must not reach the script, which still has to clean up.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	input := testkit.Value(cmd.StdinPipe())
	testkit.Must(t, cmd.Start())

	ended := make(chan struct{})
	go func() {
		cmd.Wait()
		close(ended)
	}()
	t.Cleanup(func() {
		input.Close()
		<-ended
		if !cmd.ProcessState.Success() {
			t.Errorf("machine/run ended with %v; see %s", cmd.ProcessState, logFile)
		}
	})
	return ended
}

// checkNode returns an error until the node takes pods.
func (c *cluster) checkNode() error {
	var node struct {
		Spec   struct{ Taints []struct{ Key string } }
		Status struct{ Conditions conditions }
	}
	if err := c.get("/api/v1/nodes/machine", &node); err != nil {
		return err
	}
	if !node.Status.Conditions.ready() || len(node.Spec.Taints) > 0 {
		return fmt.Errorf("the node is not ready: %+v", node)
	}
	return nil
}

// open sends a GET request to the API server. It costs far less CPU than kubectl.
func (c *cluster) open(ctx context.Context, path string) (*http.Response, error) {
	request := testkit.Value(http.NewRequestWithContext(ctx, http.MethodGet, apiServer+path, nil))
	request.Header.Set("Authorization", "Bearer "+c.token)
	response, err := c.api.Do(request)
	if err == nil && response.StatusCode != http.StatusOK {
		response.Body.Close()
		return nil, fmt.Errorf("GET %s: %s", path, response.Status)
	}
	return response, err
}

// get reads an object from the API server.
func (c *cluster) get(path string, object any) error {
	ctx, cancel := context.WithTimeout(c.ctx, harness.Patience)
	defer cancel()
	response, err := c.open(ctx, path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(object)
}

// conditions are those of a node or a pod.
type conditions []struct{ Type, Status string }

func (list conditions) ready() bool {
	for _, condition := range list {
		if condition.Type == "Ready" {
			return condition.Status == "True"
		}
	}
	return false
}

func toJSON(value any) string { return string(testkit.Value(json.Marshal(value))) }
