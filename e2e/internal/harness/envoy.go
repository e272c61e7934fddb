package harness

import (
	"os"
	"path/filepath"
	"testing"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// EnvoySetup turn on the Envoy service, with a generous limit for the key k in the domain d.
func EnvoySetup(t *testing.T) Setup {
	dir := t.TempDir()
	const rules = "domain: d\ndescriptors: [{key: k, rate_limit: {unit: hour, requests_per_unit: 1000000}}]\n"
	if err := os.WriteFile(filepath.Join(dir, "d.yaml"), []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	return Setup{Name: "n1", Args: []string{"--grpc", "127.0.0.1:0"}, Env: []string{"MURMURATE_GRPC_DOMAINS_DIR=" + dir}}
}

// EnvoyJSONCall is a body for /json that the rules of EnvoySetup admit.
const EnvoyJSONCall = `{"domain":"d","descriptors":[{"entries":[{"key":"k","value":"v"}]}]}`

// EnvoyClient connects to the node's rate limit service for Envoy.
func (n *Node) EnvoyClient() rls.RateLimitServiceClient {
	n.T.Helper()
	conn, err := grpc.NewClient(n.Address("grpc"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		n.T.Fatal(err)
	}
	n.T.Cleanup(func() { _ = conn.Close() })
	return rls.NewRateLimitServiceClient(conn)
}
