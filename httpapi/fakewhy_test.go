package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/policy"
)

func (n *fakeNode) Why(ctx context.Context, t policy.Target) (policy.KeyReport, error) {
	t.Policy = cmp.Or(t.Policy, "api")
	counters, err := n.PeekTarget(ctx, t)
	now := time.Now()
	return policy.KeyReport{
		Policies: []policy.KeyStatus{
			{Policy: t.Policy, Shared: true, Counters: &counters, Configured: &policy.Override{CIDR: "10.0.0.0/8", Blocked: true}},
			{
				Policy:     "inline:login",
				Overrides:  []policy.RuntimeOverride{{Policy: "inline:login", Override: policy.Override{Blocked: true}}},
				Denials:    []policy.DenialSeries{{First: now, Last: now, Count: 1, Reason: "blocked"}},
				DeniedCall: &policy.DeniedCall{At: now, Tier: "pro", Limits: []policy.CallLimit{{Cost: 3, OverMax: true}}},
				Remedies:   []policy.Remedy{{Action: "raise", Limit: "minute", Rate: "8/1m", Burst: "3"}},
			},
		},
		HistorySince: now, Missing: []policy.MissingMember{{Member: "n2", Reason: "it is unreachable"}}, Unread: 1,
	}, cmp.Or(err, n.err)
}

// whyCalls has each status of POST /v1/why.
func whyCalls(t *testing.T) []apiCall {
	t.Helper()
	open := full(t).Handler()
	closed := newFake(t, api())
	closed.err = http.ErrServerClosed
	why := func(api http.Handler, body string, status int) apiCall {
		return apiCall{api: api, method: "POST", path: "/v1/why", body: body, status: status}
	}
	return []apiCall{
		why(open, `{"key":"a"}`, 200),
		why(open, `{}`, 400).refuse(),
		why(open, `{"policy":"none","key":"a"}`, 404),
		why(open, `{"key":"a"}`+strings.Repeat(" ", maxBody), 413),
		why(New(Options{Node: closed, OpenAdmin: true}).Handler(), `{"key":"a"}`, 503),
	}
}
