package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// A node reuses the memory of its checks, and one timer for all leases. Callers must not notice.

func TestLaterChecksLeaveADecisionAlone(t *testing.T) {
	t.Parallel()
	limits := []limiter.Limit{limiter.PerMinute(100)}
	always := policy.Policy{Name: "always", Limits: limits}
	mostly := policy.Policy{Name: "mostly", Limits: limits, Exempt: []policy.Exemption{{Path: "/exempt"}}}
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		for path, counted := range map[string]int{"/": 2, "/exempt": 1} {
			r := policy.Request{Key: path, Attributes: policy.Values{RequestPath: path}}
			first, err := n.Check(t.Context(), r)
			testkit.Must(t, err)
			want := slices.Clone(first.Limits)
			for range 10 {
				_, err := n.Check(t.Context(), r)
				testkit.Must(t, err)
			}
			if len(want) != counted || !slices.Equal(first.Limits, want) {
				t.Errorf("%s: the limits were %+v and are %+v, want the same %d", path, want, first.Limits, counted)
			}
		}
	}, always, mostly)
}

func TestLeaseIsRenewedWhateverCameBefore(t *testing.T) {
	t.Parallel()
	ttls := []time.Duration{time.Second, limiter.DefaultTTL}
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		for _, earlierTTL := range ttls {
			for _, ttl := range ttls {
				release(t, acquire(t, n, policy.Request{Policy: "other", Key: "a", TTL: earlierTTL}))
				time.Sleep(time.Millisecond)
				lease := acquire(t, n, policy.Request{Policy: "api", Key: "k", TTL: ttl})
				release(t, acquire(t, n, of("other", "b")))

				time.Sleep(3 * ttl)
				if lease.Err() != nil || free(t, n, "api", "k") != 0 {
					t.Fatalf("a lease of %v after one of %v has lost its slot: %v", ttl, earlierTTL, lease.Err())
				}
				release(t, lease)
				if got := free(t, n, "api", "k"); got != 1 {
					t.Fatalf("%d slots are free after the release, want 1", got)
				}
			}
		}
	}, atOnce("api", 1), atOnce("other", 5))
}
