package clients

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// envoySetup gives a node a gRPC listener, and a limit of 100 a year for each user.
func envoySetup(t *testing.T) harness.Setup {
	t.Helper()
	const (
		year  = 365 * 24 * 60 * 60
		rules = `domain: edge
descriptors:
  - key: user
    rate_limit: {unit: year, requests_per_unit: 100}
`
	)
	if time.Now().Unix()%year > year-120 {
		t.Skip("the window is about to end")
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "edge.yaml"), []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	return harness.Setup{Args: []string{"--grpc", "127.0.0.1:0"}, Env: []string{"MURMURATE_GRPC_DOMAINS_DIR=" + dir}}
}

// countThroughEnvoy requires that ShouldRateLimit admits exactly 100 of 1,000 parallel calls through
// three nodes. Each call of askAll then requires that no count has been lost.
func countThroughEnvoy(t *testing.T, f *harness.Cluster) (askAll func()) {
	const calls, limit = 1000, 100
	ask := func(client rls.RateLimitServiceClient, user string) (admitted bool, remaining int) {
		got, err := client.ShouldRateLimit(t.Context(), &rls.RateLimitRequest{Domain: "edge", Descriptors: []*common.RateLimitDescriptor{
			{Entries: []*common.RateLimitDescriptor_Entry{{Key: "user", Value: user}}},
		}})
		if err != nil || len(got.GetStatuses()) != 1 {
			t.Errorf("%s: %v (%v)", user, got, err)
			return false, 0
		}
		return got.GetOverallCode() == rls.RateLimitResponse_OK, int(got.GetStatuses()[0].GetLimitRemaining())
	}

	clients := envoyClients(f)
	var admitted atomic.Int64
	harness.InParallel(calls, 48, func(i int) {
		if ok, _ := ask(clients[i%3], "busy"); ok {
			admitted.Add(1)
		}
	})
	if admitted.Load() != limit {
		t.Errorf("admitted %d of %d calls, want %d", admitted.Load(), calls, limit)
	}

	used := 0
	askAll = func() {
		used++
		clients := envoyClients(f)
		for i, user := range harness.NumberedKeys(30) {
			if ok, remaining := ask(clients[i%3], user); !ok || remaining != limit-used {
				t.Errorf("call %d of %s: admitted %t with %d remaining", used, user, ok, remaining)
			}
		}
		if ok, _ := ask(clients[used%3], "busy"); ok {
			t.Errorf("a spent limit admits a call after %d restarts", used-1)
		}
	}
	askAll()
	return askAll
}

// envoyClients returns one client for each node.
func envoyClients(f *harness.Cluster) (clients []rls.RateLimitServiceClient) {
	f.T.Helper()
	for _, n := range f.Nodes {
		clients = append(clients, n.EnvoyClient())
	}
	return clients
}
