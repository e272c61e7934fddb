package envoy_test

import (
	"context"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/server/envoy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestOverloadDeniesWithoutCharging(t *testing.T) {
	testcluster.Run(t, 1, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Start("front", testcluster.NodeOptions{Role: cluster.RoleClient})
		time.Sleep(10 * time.Second) // for the nodes to connect
		s := serve(t, n.Node, envoy.Options{})
		s.load(daily + "- {key: s, shadow_mode: true, rate_limit: {unit: day, requests_per_unit: 30}}")
		s.expect("OK: OK 25/30, OK 25/30", costing("a=1", 5), costing("t=1", 5))

		end := testnode.Overload(t, n.Node)
		s.expectReset("OVER: OVER 0/30", time.Second, desc("a=1"))
		s.expect("OVER: OVER 0/30, OK", desc("t=1"), desc("unmatched=1"))
		s.expect("OK: OK 0/30", desc("s=1"))
		s.expect("OK: OK 27/30", refunding("a=1", 2))

		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		if response, err := s.client.ShouldRateLimit(ctx, request(desc("a=1"))); summary(response) != "OVER: OVER 0/30" {
			t.Errorf("with Envoy's default timeout: %v, %v", response, err)
		}

		s.server.SetSettings(envoy.Settings{ShadowMode: true})
		s.expect("OK: OVER 0/30", desc("a=1"))

		// This call waits for longer than the deadline between nodes, and still reaches the owner.
		time.AfterFunc(time.Second, end)
		s.expect("OK: OK 26/30, OK 24/30", desc("a=1"), desc("t=1"))
	})
}
