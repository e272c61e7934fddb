package httpapi

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

// overrideCalls are those of apiCalls for the overrides, by who is asked.
func overrideCalls(t *testing.T, open, guarded, shut, failing http.Handler) []apiCall {
	put := func(api http.Handler, path, body string, status int, header ...string) apiCall {
		return apiCall{api: api, method: "PUT", path: path, body: body, status: status, header: header}
	}
	node := newFake(t, api())
	crowded := New(Options{Node: node, Overrides: &fakeOverrides{set: node.set, err: ErrOverridesFull}, OpenAdmin: true}).Handler()
	large := strings.Repeat(" ", maxBody)
	return append([]apiCall{
		get(open, "/v1/overrides", 200), // there is none yet
		put(open, "/v1/overrides/api/a", `{"limits":[{"name":"burst","rate":"5/s"},{"name":"minute","algorithm":"token_bucket","count":5,"period":"1m"}],"expires_in":"24h"}`, 200),
		put(open, "/v1/overrides/api/b", `{"unlimited":true,"blocked":false}`, 200),
		put(open, "/v1/overrides/api/noted", `{"blocked":true,"note":"ticket 4711","layer":false}`, 200),
		put(open, "/v1/overrides/api/a", `{"blocked":true,"note":"`+strings.Repeat("a", 201)+`"}`, 400).refuse(),
		put(open, "/v1/overrides/day/c%2Fd", `{"limits":[{"rate":"5/month"}]}`, 200),
		put(guarded, "/v1/overrides/api/a", `{"blocked":true,"limits":[]}`, 200, withToken...),
		put(open, "/v1/overrides/none/a", `{"blocked":true}`, 404),
		put(open, "/v1/overrides/api/a/b", `{"blocked":true}`, 400),
		put(open, "/v1/overrides/api/a", `{"blocked":true}`+large, 413),
		put(guarded, "/v1/overrides/api/a", `{"blocked":true}`, 401),
		put(shut, "/v1/overrides/api/a", `{"blocked":true}`, 403),
		put(failing, "/v1/overrides/api/a", `{"blocked":true}`, 503),
		put(crowded, "/v1/overrides/api/a", `{"blocked":true}`, 507),
		put(open, "/v1/overrides/api/a", `{}`, 400).refuse(),
		put(open, "/v1/overrides/api/a", `{"unlimited":true,"blocked":true}`, 400).refuse(),
		put(open, "/v1/overrides/api/a", `{"unlimited":false}`, 400).refuse(),
		put(open, "/v1/overrides/api/a", `{"limits":[]}`, 400).refuse(),
		put(open, "/v1/overrides/api/a", `{"blocked":"yes"}`, 400).refuse(),
		put(open, "/v1/overrides/api/a", `{"blocked":true,"expires_in":24}`, 400).refuse(),
		put(open, "/v1/overrides/api/a", `{"blockd":true,"limits":[{"rate":5}]}`, 400).refuse(), // two errors
		get(open, "/v1/overrides", 200),
		get(open, "/v1/overrides?policy=api", 200),
		get(open, "/v1/overrides?policy=none", 404),
		get(open, "/v1/overrides?key=a", 400),
		get(guarded, "/v1/overrides", 401),
		get(shut, "/v1/overrides", 403),
		get(open, "/v1/overrides/api/a", 200),
		get(open, "/v1/overrides/day/c%2Fd", 200),
		get(open, "/v1/overrides/api/a/b", 400),
		get(open, "/v1/overrides/api/nobody", 404),
		get(guarded, "/v1/overrides/api/a", 401),
		get(shut, "/v1/overrides/api/a", 403),
		remove(failing, "/v1/overrides/api/known", 503),
		remove(open, "/v1/overrides/api/a", 200),
		remove(open, "/v1/overrides/api/a", 404),
		remove(open, "/v1/overrides/api/a/b", 400),
		remove(guarded, "/v1/overrides/api/a", 401),
		remove(shut, "/v1/overrides/api/a", 403),
	}, targetCalls(t, open, failing)...)
}

// targetCalls are those of apiCalls whose body selects a target.
func targetCalls(t *testing.T, open, failing http.Handler) (calls []apiCall) {
	post := func(api http.Handler, path, body string, status int) apiCall {
		return apiCall{api: api, method: "POST", path: path, body: body, status: status}
	}
	node := newFake(t, api())
	node.err = errors.New("out of reach")
	node.results = slices.Repeat([]limiter.Result{{Source: limiter.SourceFailClosed}}, 2)
	unreachable := New(Options{Node: node, OpenAdmin: true}).Handler()
	crowded := New(Options{Node: node, Overrides: &fakeOverrides{set: node.set, err: ErrOverridesFull}, OpenAdmin: true}).Handler()
	const request, network = `{"policy":"api","attributes":{"ip":"203.0.113.9"}`, `{"policy":"api","cidr":"10.0.0.0/8"`
	for _, path := range []string{"/v1/peek", "/v1/reset", "/v1/overrides/set", "/v1/overrides/get", "/v1/overrides/remove"} {
		end := "}"
		if path == "/v1/overrides/set" {
			end = `,"blocked":true}`
		}
		calls = append(calls,
			post(open, path, request+end, 200),
			post(open, path, `{"policy":"api","key":"k"`+end, 200),
			post(open, path, `{"policy":"none","key":"k"`+end, 404),
			post(open, path, `{"policy":"api"`+end, 400).refuse(),
			post(open, path, `{"key":"k"`+end, 400).refuse(),
			post(open, path, request+end+strings.Repeat(" ", maxBody), 413))
	}
	return append(calls,
		post(open, "/v1/peek", `{"policy":"api","key":"k","tier":"pro"}`, 200),
		post(open, "/v1/peek", `{"policy":"keyed","attributes":{}}`, 200), // with a hint
		post(open, "/v1/reset", `{"policy":"keyed","all":true}`, 200),
		post(unreachable, "/v1/peek", request+"}", 503),
		post(unreachable, "/v1/reset", request+"}", 503),
		post(unreachable, "/v1/reset", `{"policy":"api","all":true}`, 503),
		post(open, "/v1/overrides/set", network+`,"limits":[{"name":"burst","rate":"5/s"}],"expires_in":"1h"}`, 200),
		post(failing, "/v1/overrides/set", network+`,"blocked":true}`, 503),
		post(crowded, "/v1/overrides/set", network+`,"blocked":true}`, 507),
		post(failing, "/v1/overrides/remove", `{"policy":"api","key":"known"}`, 503))
}
