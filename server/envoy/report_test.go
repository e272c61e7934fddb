package envoy_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/testnode"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/codes"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/server/envoy"
)

// events records what a node tells its observer.
type events struct {
	murmurate.DetailObserver
	mu   sync.Mutex
	list []string
}

func (e *events) add(fields ...any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.list = append(e.list, strings.TrimSpace(fmt.Sprintln(fields...)))
}

func (e *events) CheckDuration(time.Duration, int) {}
func (e *events) CheckOutcome(outcome string)      { e.add(outcome) }
func (e *events) Decision(label, outcome string, source limiter.Source) {
	e.add(label, outcome, source)
}
func (e *events) Denied(_, limit string)    { e.add("by", limit) }
func (e *events) NearLimit(string, uint64)  { e.add("near") }
func (e *events) RecordKey(c topkeys.Check) { e.add("key", c.Key) }

func TestReportsHaveLabelsOnlyFromTheConfiguration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := new(events)
		s := serve(t, testnode.Start(t, murmurate.Options{Observer: e}), envoy.Options{})
		s.load(quotas + `- {key: p, value: "x*", descriptors: [{key: s, shadow_mode: true, detailed_metric: true, rate_limit: {unit: day}}]}`)
		heard := func(want string) {
			t.Helper()
			if got := strings.Join(e.list, "; "); got != want {
				t.Errorf("\n got %s\nwant %s", got, want)
			}
			e.list = nil
		}
		s.call(request(desc("a=alice"), desc("x=1")))
		heard("allowed; envoy:d allowed owner; key a=alice")
		s.call(request(costing("a=alice", 2), desc("b=bob")))
		heard("denied; envoy:d denied owner; near; by a; key a=alice; envoy:d allowed owner; key b=bob")
		s.call(request(desc("p=xyz,s=bob")))
		heard("shadow_denied; envoy:d shadow_denied owner; by p_x*.s; key p=xyz,s=bob")
		s.call(request(overriding("secret=1", 0, perMinute)))
		heard("denied; envoy:d denied owner; by override; key secret=1")
		s.call(&rls.RateLimitRequest{Domain: "secret", Descriptors: []*descriptor{desc("a=1")}})
		heard("allowed; envoy: allowed none")
		s.expectError(codes.Unknown, "", &rls.RateLimitRequest{Domain: "secret"})
		heard("error; envoy: error fail_closed")

		s.server.SetSettings(envoy.Settings{ShadowMode: true})
		s.call(request(desc("a=alice")))
		heard("shadow_denied; envoy:d shadow_denied owner; near; by a; key a=alice")
	})
}
