//go:build full

package envoy_test

import (
	"context"
	"fmt"
	"testing"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/cache/types"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	xds "github.com/envoyproxy/go-control-plane/pkg/server/v3"
	ruleconfig "github.com/envoyproxy/go-control-plane/ratelimit/config/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/servertest"
)

func TestRulesOverXDSWithClientCertificate(t *testing.T) {
	t.Parallel()
	l := testkit.Listen(t)
	s := servertest.New(t, fmt.Sprintf(`
grpc:
  listen: 127.0.0.1:0
  health_requires_rules: true
  xds: {address: '%s', node_id: limits, headers: 'Authorization: Bearer a:b, x-team:edge'}
`, l.Addr()))
	snapshots := cache.NewSnapshotCache(false, cache.IDHash{}, nil)
	manager := grpc.NewServer(grpc.Creds(credentials.NewTLS(s.NewCertificate("grpc.xds.tls", "ca"))))
	discovery.RegisterAggregatedDiscoveryServiceServer(manager, xds.NewServer(t.Context(), snapshots, xds.CallbackFuncs{
		StreamOpenFunc: func(ctx context.Context, _ int64, _ string) error {
			if md, _ := metadata.FromIncomingContext(ctx); fmt.Sprint(md["authorization"], md["x-team"]) != "[Bearer a:b] [edge]" {
				t.Errorf("headers: %v", md)
			}
			return nil
		},
	}))
	go manager.Serve(l)
	defer manager.Stop()
	publish := func(version, key string) {
		t.Helper()
		snapshot, err := cache.NewSnapshot(version, map[resource.Type][]types.Resource{resource.RateLimitConfigType: {&ruleconfig.RateLimitConfig{
			Name: "edge", Domain: "edge",
			Descriptors: []*ruleconfig.RateLimitDescriptor{{Key: key, RateLimit: &ruleconfig.RateLimitPolicy{Unit: ruleconfig.RateLimitUnit_DAY, RequestsPerUnit: 5}}},
		}}})
		if err != nil {
			t.Fatal(err)
		}
		if err := snapshots.SetSnapshot(t.Context(), "limits", snapshot); err != nil {
			t.Fatal(err)
		}
	}

	conn := dial(t, s.Start(), nil)
	s.Expect("/readyz?verbose", "no rules have come")
	if s.Readiness().Ready {
		t.Error("ready without rules")
	}
	publish("1", "user")
	s.Expect("/readyz?verbose", `"ready":true`, `{"name":"envoy_rules","ok":true}`)
	publish("2", "")
	s.Expect("/readyz?verbose", "were rejected")
	s.Expect("/metrics", "murmurate_xds_connected 1", `murmurate_xds_updates_total{result="accepted"} 1`, "murmurate_envoy_rules 1")
	s.ExpectDocumentedMetrics("xds")
	manager.Stop()
	s.Expect("/metrics", "murmurate_xds_connected 0")
	if got := limit(t, conn); got != 5 || !s.Readiness().Ready {
		t.Errorf("without the server: the limit is %d, and readiness %+v", got, s.Readiness())
	}
}
