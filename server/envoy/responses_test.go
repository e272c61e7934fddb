package envoy_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/testnode"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/server/envoy"
)

func wantMessage(t *testing.T, got proto.Message, wantJSON string) {
	t.Helper()
	want := got.ProtoReflect().New().Interface()
	if err := protojson.Unmarshal([]byte(wantJSON), want); err != nil {
		t.Fatal(err)
	}
	if !proto.Equal(got, want) {
		t.Errorf("\n got %v\nwant %v", got, want)
	}
}

func TestResponsesHaveOneStatusPerDescriptorInOrder(t *testing.T) {
	run(t, envoy.Settings{}, replacing+`- {key: none, rate_limit: {unit: minute}}`, func(t *testing.T, s *service) {
		time.Sleep(23 * time.Second)
		wantMessage(t, s.call(request(desc("plain=1"), desc("x=1"), desc("base=1"), desc("free=1"), desc("none=1"))), `{
			"overallCode": "OVER_LIMIT",
			"statuses": [
				{"code": "OK", "currentLimit": {"name": "plain", "requestsPerUnit": 9, "unit": "DAY"}, "limitRemaining": 8, "durationUntilReset": "86377s"},
				{"code": "OK"},
				{"code": "OK"},
				{"code": "OK", "limitRemaining": 4294967295},
				{"code": "OVER_LIMIT", "currentLimit": {"unit": "MINUTE"}, "durationUntilReset": "37s"}
			]}`)
	})
}

const quotas = twoLimits + `
- {key: q, quota_mode: true, rate_limit: {unit: minute, requests_per_unit: 1}}
- {key: free, rate_limit: {unlimited: true}}
`

func TestResponsesOverLimitIfAnyOrdinaryOrAllQuotasAre(t *testing.T) {
	run(t, envoy.Settings{}, quotas, func(_ *testing.T, s *service) {
		s.expect("OK: OVER 0/1, OK 0/1", costing("q=1", 2), desc("q=2"))
		s.expect("OVER: OVER 0/1, OVER 0/1, OK 1/2, OK", desc("q=1"), desc("q=2"), desc("a=1"), desc("x=1"))
		s.expect("OVER: OK 0/1, OVER 0/2", desc("q=3"), costing("a=1", 2))
	})
}

func TestResponsesGlobalQuotaModeCountsUnmatchedAsPassing(t *testing.T) {
	run(t, envoy.Settings{QuotaMode: true}, quotas, func(_ *testing.T, s *service) {
		s.expect("OK: OVER 0/2, OK 4/5", costing("a=1", 3), desc("b=1"))
		s.expect("OK: OVER 0/2, OK", desc("a=1"), desc("x=1"))
		s.expect("OVER: OVER 0/2, OVER 0/5", desc("a=1"), costing("b=1", 5))
		s.expect("OVER: OVER 0/2, OK 4294967295", desc("a=1"), desc("free=1"))
	})
}

func TestResponsesGlobalShadowModeChangesOnlyTheOverallCode(t *testing.T) {
	run(t, envoy.Settings{ShadowMode: true}, twoLimits, func(_ *testing.T, s *service) {
		s.expect("OK: OVER 0/2", costing("a=1", 3))
		s.server.SetSettings(envoy.Settings{})
		s.expect("OVER: OVER 0/2", costing("a=1", 0))
	})
}

func TestResponsesEmptyRequestOrNoConfigurationIsErrorUnknown(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		s.expectError(codes.Unknown, "rate limit domain must not be empty", &rls.RateLimitRequest{Descriptors: []*descriptor{desc("a=1")}})
		s.expectError(codes.Unknown, "rate limit descriptor list must not be empty", request())
		s.server.SetRules(nil)
		s.expectError(codes.Unknown, "no rate limit configuration loaded", request(desc("a=1")))
	})
}

func TestResponsesStoreFailureIsErrorUnknown(t *testing.T) {
	bothWays(t, func(t *testing.T, allOrNothing bool) {
		synctest.Test(t, func(t *testing.T) {
			node := testnode.Start(t, murmurate.Options{MaxKeys: 100})
			s := serve(t, node, envoy.Options{Settings: envoy.Settings{AllOrNothing: allOrNothing}})
			s.load(twoLimits)
			many := request()
			for i := range 200 {
				many.Descriptors = append(many.Descriptors, desc(fmt.Sprint("a=", i)))
			}
			s.expect("OK: OK 0/5", costing("b=spent", 5))
			s.expect("OK: OK 4/5", desc("b=light"))

			// A full table is no failure, and a flood of one rule leaves the other's counters.
			s.call(many)
			for i := range 500 {
				s.expect("OK: OK 1/2", desc(fmt.Sprint("a=new", i)))
			}
			if node.Forgotten()["envoy"] == 0 {
				t.Error("the flood has not filled the table")
			}
			s.expect("OK: OK 3/5", desc("b=light"))
			s.expect("OVER: OVER 0/5", desc("b=spent"))

			if err := node.Close(context.Background()); err != nil {
				t.Fatal(err)
			}
			s.expectError(codes.Unknown, "the node is closed", request(desc("a=1")))
		})
	})
}

func (s *service) expectHeaders(want string, descriptors ...*descriptor) {
	s.t.Helper()
	var got []string
	for _, h := range s.call(request(descriptors...)).GetResponseHeadersToAdd() {
		got = append(got, h.GetKey()+"="+h.GetValue())
	}
	if strings.Join(got, " ") != want {
		s.t.Errorf("got headers %v, want %s", got, want)
	}
}

func TestResponsesHeadersShowTheLastOverElseTheLeastLeft(t *testing.T) {
	run(t, envoy.Settings{ResponseHeaders: true}, quotas, func(_ *testing.T, s *service) {
		time.Sleep(10 * time.Second)
		s.expectHeaders("RateLimit-Limit=2 RateLimit-Remaining=1 RateLimit-Reset=50", desc("b=1"), desc("a=1"), costing("b=2", 4))
		s.expectHeaders("RateLimit-Limit=5 RateLimit-Remaining=0 RateLimit-Reset=50", costing("a=1", 9), costing("b=1", 9), costing("q=1", 9))
		s.expectHeaders("RateLimit-Limit=1 RateLimit-Remaining=0 RateLimit-Reset=50", desc("b=3"), desc("q=1"))
		s.expectHeaders("", desc("x=1"), desc("free=1"))
	})
}

func TestResponsesHeadersAreOptionalAndCanBeRenamed(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		s.expectHeaders("", desc("b=1"))
		s.server.SetSettings(envoy.Settings{ResponseHeaders: true, LimitHeader: "L", RemainingHeader: "R", ResetHeader: "T"})
		s.expectHeaders("L=5 R=3 T=60", desc("b=1"))
	})
}

func TestResponsesDynamicMetadataMergesPassingRulesFirstWins(t *testing.T) {
	run(t, envoy.Settings{DynamicMetadata: true}, `
- {key: over, metadata: {tier: over}, rate_limit: {unit: day}}
- {key: a, metadata: {tier: a, nested: {x: 1.5}}, rate_limit: {unit: day, requests_per_unit: 9}}
- {key: b, metadata: {tier: b, nested: {x: 2, z: [p, q]}}, rate_limit: {unit: day, requests_per_unit: 9}}
`, func(t *testing.T, s *service) {
		r := request(desc("over=1"), desc("a=1"), costing("b=1", 0), desc("x=1,y=2"))
		r.HitsAddend = 2
		wantMessage(t, s.call(r).GetDynamicMetadata(), `{
			"domain": "d", "hitsAddend": 2,
			"descriptors": [{"entries": ["over=1"]}, {"entries": ["a=1"]}, {"entries": ["b=1"], "hitsAddend": 0}, {"entries": ["x=1", "y=2"]}],
			"metadata": {"tier": "a", "nested": {"x": 1.5, "z": ["p", "q"]}}}`)
		// The merge has not changed the rules.
		wantMessage(t, s.call(request(desc("a=1"))).GetDynamicMetadata(),
			`{"domain": "d", "descriptors": [{"entries": ["a=1"]}], "metadata": {"tier": "a", "nested": {"x": 1.5}}}`)
	})
}
