package httpapi

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/policy"
)

func (n *fakeNode) ListUsage(_ context.Context, q policy.UsageQuery) (policy.UsagePage, error) {
	if _, err := n.set.Policy(q.Policy); err != nil {
		return policy.UsagePage{}, err
	}
	if q.Cursor != "" {
		credits := policy.UsageRow{ID: "c1", Name: "credits", Unit: "micro-usd", Currency: "usd", Limit: 5_000_000, Used: 105}
		return policy.UsagePage{Rows: []policy.UsageRow{credits}, Progress: 1}, n.err
	}
	start := time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC)
	month := policy.UsageRow{ID: "a1", Key: "acme", Name: "month", Unit: "requests", Limit: 100, Used: 124, Excess: 24, Start: start, End: start.AddDate(0, 1, 0), Final: true}
	return policy.UsagePage{Rows: []policy.UsageRow{month}, NextCursor: "next", Progress: 0.5}, n.err
}

func (n *fakeNode) Adjust(ctx context.Context, a policy.Adjustment) (policy.Decision, error) {
	return n.Reset(ctx, a.Target.Policy, targetKey(&a.Target))
}

func (n *fakeNode) Erase(ctx context.Context, t policy.Target) (bool, error) {
	_, err := n.Reset(ctx, t.Policy, targetKey(&t))
	return true, err
}

// usageCalls has each status of the routes that list, adjust and erase usage.
func usageCalls(t *testing.T) []apiCall {
	t.Helper()
	open := full(t).Handler()
	broken := newFake(t, api())
	broken.err = http.ErrServerClosed
	failing := New(Options{Node: broken, OpenAdmin: true}).Handler()
	post := func(api http.Handler, path, body string, status int) apiCall {
		return apiCall{api: api, method: "POST", path: path, body: body, status: status}
	}
	calls := []apiCall{
		get(open, "/v1/usage?policy=api&period=previous&only_excess=true&page_size=5", 200),
		get(open, "/v1/usage?policy=api&cursor=next", 200),
		get(open, "/v1/usage?policy=api&ended_since=2026-11-01", 200),
		get(open, "/v1/usage?policy=api&format=csv", 200),
		get(open, "/v1/usage", 400).refuse(),
		get(open, "/v1/usage?policy=none", 404),
		get(failing, "/v1/usage?policy=api", 503),
		get(failing, "/v1/usage?policy=api&format=csv", 503),
		post(open, adjustPath, `{"policy":"api","key":"a","costs":{"tokens":-1},"amounts":{"usd":"-2.50"}}`, 200),
		post(open, adjustPath, `{"policy":"api","key":"a"}`, 400).refuse(),
		post(open, adjustPath, `{"policy":"api","key":"a","cost":1,"costs":{"tokens":-1}}`, 400).refuse(),
		post(open, "/v1/settle", `{"receipt":"r","cost":1,"usage":{}}`, 400).refuse(),
	}
	for path, rest := range map[string]string{adjustPath: `,"cost":-5,"id":"t"}`, "/v1/erase": `}`} {
		valid := `{"policy":"api","key":"a"` + rest
		calls = append(calls,
			post(open, path, valid, 200),
			post(open, path, `{"policy":"api"`+rest, 400).refuse(),
			post(open, path, `{"policy":"none","key":"a"`+rest, 404),
			post(open, path, valid+strings.Repeat(" ", maxBody), 413),
			post(failing, path, valid, 503),
		)
	}
	return calls
}
