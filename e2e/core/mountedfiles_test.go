package core

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// policyFile is a file of policies_dir: a policy that admits n a day for each key.
func policyFile(name string, n int) string {
	return fmt.Sprintf("name: %s\nlimits:\n  - {algorithm: fixed_window, rate: %d/24h, align: first}\n", name, n)
}

// TestPoliciesDirUnderLoad swaps the volume that a node's policies are on, as
// Kubernetes does, while checks run: none fails, and none sees a mixture.
func TestPoliciesDirUnderLoad(t *testing.T) {
	testkit.FullOnly(t)
	volume := harness.Mount(t, map[string]string{"reloaded.yaml": policyFile("reloaded", 100), "twin.yml": policyFile("twin", 100)})
	nodes := harness.StartCluster(t, harness.ClusterOptions{Size: 2, Env: []string{"MURMURATE_POLICIES_DIR=" + volume.Dir}}).Nodes
	l := load(t, nodes)
	began := time.Now()
	l.inForce(t, nodes, 100)

	l.limit.Store(0)
	volume.Swap(map[string]string{"reloaded.yaml": policyFile("reloaded", 1000), "new.json": `{"name": "new", "limits": [{"algorithm": "token_bucket", "rate": "5/s"}]}`})
	l.inForce(t, nodes, 1000)
	for _, n := range nodes {
		if listed := string(n.Get("/v1/policies")); !strings.Contains(listed, `"new"`) || strings.Contains(listed, `"twin"`) {
			t.Errorf("%s: %s", n.Name, listed)
		}
		// A node logs a reload after it has taken effect.
		n.Eventually("log the reload", func() bool { return strings.Contains(n.Output(), "configuration reloaded") })
		if got := strings.Count(n.Output(), "configuration reloaded"); got != 1 {
			t.Errorf("%s: reloaded %d times for one swap", n.Name, got)
		}
	}

	volume.Swap(map[string]string{"reloaded.yaml": policyFile("reloaded", 7), "new.json": `{"name": "new", "lim`})
	for _, n := range nodes {
		n.Eventually("report the fault in metrics", func() bool { return !hasReloaded(n) })
		if ready := string(n.Get("/readyz?verbose")); !strings.Contains(ready, `"ready":true`) || !strings.Contains(ready, "new.json:1: invalid JSON") {
			t.Errorf("%s: the fault is not in readiness: %s", n.Name, ready)
		}
		n.Eventually("log the fault", func() bool { return strings.Contains(n.Output(), "/new.json line=1 ") })
	}

	l.limit.Store(0)
	volume.Swap(map[string]string{"reloaded.yaml": policyFile("reloaded", 50)})
	l.inForce(t, nodes, 50)
	t.Logf("%.0f checks/s for %v", l.end(began), time.Since(began).Round(time.Second/10))
}

// TestCertificateUnderLoad renews the certificate of a node, on a volume as
// Kubernetes mounts a secret, while checks over new and over kept connections
// run: none fails.
func TestCertificateUnderLoad(t *testing.T) {
	testkit.FullOnly(t)
	pool := x509.NewCertPool()
	secret := func(serial int64) map[string]string {
		cert, key := testkit.SelfSigned(t, func(c *x509.Certificate) { c.SerialNumber.SetInt64(serial) })
		pool.AppendCertsFromPEM(cert)
		return map[string]string{"tls.crt": string(cert), "tls.key": string(key)}
	}
	// Create all three now, so that the pool is complete before it is read.
	first := secret(1)
	second := secret(2)
	third := secret(3)
	volume := harness.Mount(t, first)
	n := harness.Start(t, harness.Setup{Name: "n1", Env: []string{
		"MURMURATE_HTTP_TLS_CERT=" + volume.File("tls.crt"), "MURMURATE_HTTP_TLS_KEY=" + volume.File("tls.key"),
	}})
	newClient := func(reuse bool) *http.Client {
		transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, DisableKeepAlives: !reuse}
		t.Cleanup(transport.CloseIdleConnections)
		return &http.Client{Timeout: harness.Patience, Transport: transport}
	}
	post := func(ctx context.Context, client *http.Client) (serial int64, err error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+n.HTTP+"/v1/check", strings.NewReader(`{"policy":"default","key":"k","peek":true}`))
		if err != nil {
			return 0, err
		}
		response, err := client.Do(request)
		if err != nil {
			return 0, err
		}
		defer response.Body.Close()
		if body, err := io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusOK {
			return 0, fmt.Errorf("status %d, %w: %s", response.StatusCode, err, body)
		}
		return response.TLS.PeerCertificates[0].SerialNumber.Int64(), nil
	}

	var answers atomic.Int64
	var loads []*harness.Generator
	for _, reuse := range []bool{true, true, false, false} {
		client := newClient(reuse)
		call := harness.MustSucceed(t, func(int) error {
			serial, err := post(context.Background(), client)
			if err != nil {
				return err
			}
			if reuse && serial != 1 {
				return fmt.Errorf("a kept connection shows certificate %d", serial)
			}
			answers.Add(1)
			return nil
		})
		call(0) // opens a kept connection before the certificate changes
		loads = append(loads, harness.Load{Interval: harness.PerSecond(100), Callers: 1}.Start(t, call))
	}
	answers.Store(0)
	showing := func(want int64) {
		t.Helper()
		n.Eventually(fmt.Sprintf("show certificate %d", want), func() bool {
			got, err := post(t.Context(), newClient(false))
			if err != nil {
				t.Fatal(err)
			}
			return got == want
		})
	}
	showing(1)
	volume.Swap(second)
	showing(2)
	volume.Swap(map[string]string{"tls.crt": third["tls.crt"], "tls.key": second["tls.key"]})
	n.Eventually("report the mismatch", func() bool { return strings.Contains(n.Output(), "setting=http.tls.cert") })
	showing(2)
	volume.Swap(third)
	showing(3)
	for _, load := range loads {
		load.Stop()
	}
	if answers.Load() == 0 {
		t.Error("no check was answered")
	}
	t.Logf("%d checks", answers.Load())
}
