package httpapi

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// planOutline returns an outline with every field. All its parts depend on the arguments.
func planOutline(name string, count int64) diff.Outline {
	budget := limiter.Limit{
		Algorithm: limiter.Quota, Count: count, Period: time.Hour, Durable: true, Unit: limiter.Money, UnitName: "usd",
	}
	plan := policy.Policy{
		Name: "plan", Protect: true, Key: []string{"attr:customer"}, Limits: []limiter.Limit{budget},
		Counts: []policy.CountFrom{{From: "attr:budget", Max: count}},
		Tiers:  policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "staff", Unlimited: true}}},
	}
	renamed := plan
	renamed.Name = name
	secret := diff.Setting{Path: diff.SecretPath, Value: name, Hidden: true, Origin: diff.FromFile, Identity: name}
	return diff.NewOutline([]diff.Setting{secret}, testkit.Value(policy.NewSet(plan, renamed)))
}

func fakeCompareConfig(next diff.Outline) (diff.Diff, error) {
	return diff.Compare(planOutline("old", 1000), next), nil
}

// changeCalls has each status of POST /v1/config/diff, and the refusal of a protected policy's reset.
func changeCalls(t *testing.T) []apiCall {
	t.Helper()
	open := full(t).Handler()
	diff := func(body string, status int) apiCall {
		return apiCall{api: open, method: "POST", path: "/v1/config/diff", body: body, status: status}
	}
	same := string(testkit.Value(json.Marshal(planOutline("old", 1000))))
	other := string(testkit.Value(json.Marshal(planOutline("new", 10))))

	node := newFake(t, api())
	node.err = policy.ErrProtected
	protected := New(Options{Node: node, OpenAdmin: true}).Handler()
	return []apiCall{
		diff(same, http.StatusOK),
		diff(other, http.StatusOK),
		diff(`{}`, http.StatusBadRequest).refuse(),
		diff(`policies: []`, http.StatusBadRequest).refuse(),
		diff(same+strings.Repeat(" ", maxBody), http.StatusRequestEntityTooLarge),
		{api: protected, method: "POST", path: "/v1/reset", body: `{"policy":"api","all":true}`, status: http.StatusConflict},
	}
}
