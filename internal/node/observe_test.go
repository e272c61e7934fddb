package node_test

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// recorder notes each outcome, and the policy of each key with a "!" if it was denied.
type recorder struct{ heard []string }

func (r *recorder) CheckOutcome(outcome string) { r.heard = append(r.heard, outcome) }

func (r *recorder) RecordKey(c topkeys.Check) {
	if c.Denied {
		c.Policy += "!"
	}
	r.heard = append(r.heard, c.Policy)
}

func (*recorder) Decision(string, string, limiter.Source)          {}
func (*recorder) Denied(string, string)                            {}
func (*recorder) UnknownTier(string)                               {}
func (*recorder) QuotaUsed(string, string, float64, time.Duration) {}
func (*recorder) Settlement(string)                                {}
func (*recorder) Forward(string)                                   {}

// anyRequest has the attributes that are read for a policy without a Match or a Key.
type anyRequest struct{ policy.Attributes }

func (anyRequest) Method() string   { return "GET" }
func (anyRequest) Host() string     { return "" }
func (anyRequest) Path() string     { return "/" }
func (anyRequest) Addr() netip.Addr { return netip.Addr{} }

func TestEachCheckIsRecordedOnce(t *testing.T) {
	t.Parallel()
	perDay := func(n int64) []limiter.Limit {
		return []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: n, Period: 24 * time.Hour}}
	}
	set, err := policy.NewSet(
		policy.Policy{Name: "api", Limits: perDay(2)},
		policy.Policy{Name: "trial", Limits: perDay(1), Shadow: true},
	)
	if err != nil {
		t.Fatal(err)
	}
	r := new(recorder)
	node, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true, Policies: set, Observer: r})
	if err != nil {
		t.Fatal(err)
	}
	expect := func(ctx context.Context, request policy.Request, want ...string) {
		t.Helper()
		r.heard = nil
		_, _ = node.Check(ctx, request) // the outcome is what was heard
		if !slices.Equal(r.heard, want) {
			t.Errorf("%+v: heard %q, want %q", request, r.heard, want)
		}
	}
	ctx := t.Context()
	both := policy.Request{Key: "k", Attributes: anyRequest{}}
	one := policy.Request{Policy: "api", Key: "k"}
	expect(ctx, both, "api", "trial", "allowed")
	expect(ctx, both, "api", "trial!", "shadow_denied")
	expect(ctx, both, "api!", "trial!", "denied")
	expect(ctx, one, "api!", "denied")
	expect(ctx, policy.Request{Policy: "api", Key: "k", Peek: true})
	expect(ctx, policy.Request{Policy: "none", Key: "k"})

	if err := node.Close(ctx); err != nil {
		t.Fatal(err)
	}
	expect(ctx, one, "api", "error")
	expect(ctx, both, "api", "trial", "error")
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	expect(cancelled, one)
	expect(cancelled, both)
}
