package httpapi

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/activity/topkeys"
)

// fakeTopKeys reports one key with every field, unless the policy is "none".
func fakeTopKeys(_ context.Context, q topkeys.Query) topkeys.Report {
	now := time.Now()
	r := topkeys.NewRecorder(topkeys.Settings{Enabled: true, RevealKeys: true}, now)
	long := string(make([]byte, topkeys.MaxKeyBytes+1))
	r.RecordKey(topkeys.Check{Policy: "inline", InlineName: "own", Key: long, Denied: true, Limit: "inline"})
	r.RecordKey(topkeys.Check{Policy: "removed", Key: "k", Denied: true, Shadow: true})
	return r.Report(q, func(request []byte) []topkeys.Reply {
		body, _ := r.Serve(request, now)
		return []topkeys.Reply{{Node: "n1", Body: body}, {Node: "n2", Missing: topkeys.Unreachable}}
	})
}

func topCalls(t *testing.T) []apiCall {
	t.Helper()
	a := withEveryRoute(t)
	a.SetTokens(access.ShortForms([]string{adminToken}, nil))
	h := a.Handler()
	call := func(query string, status int) apiCall { return get(h, topPath+query, status, withToken...) }
	return []apiCall{
		call("", 200),
		call("?limit=100&window=1h&policy=inline", 200),
		call("?policy=removed", 200),
		call("?policy=none", 404),
		call("?limit=0", 400).refuse(),
		call("?window=2h", 400),
		call("?limt=5", 400),
		get(a.Public(), topPath, http.StatusForbidden, withToken...),
	}
}

func TestInvalidTopQuery(t *testing.T) {
	t.Parallel()
	for query, field := range map[string]string{
		"limit=101": "limit", "limit=-1": "limit", "limit=all": "limit", "limit=1&limit=2": "limit",
		"window=59s": "window", "window=5": "window", "window=month": "window", "window=-5m": "window",
		"policy=a+b": "policy", "policy=a&policy=b": "policy",
	} {
		h := New(Options{Node: newFake(t, api()), TopKeys: fakeTopKeys, Tokens: []string{adminToken}}).Handler()
		wantProblem(t, serve(h, "GET", topPath+"?"+query, "", withToken...), http.StatusBadRequest, field, "must be")
	}
}
