package accesstest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/observe/dashboard"
)

// rule says who may make a call.
type rule struct {
	// route is as in the code. In target and body, TEAM stands for a team, and RECEIPT and LEASE
	// for one of that team's. An empty target is the route's path.
	route, target, body string
	roles               string
	// status is that of a permitted call, if it is not 200.
	status int
	// outside is the status if a caller with a scope names what belongs to another team. 0: the call names nothing.
	// 200 is for the routes that have such errors in their bodies.
	outside int
	// wholeCluster is set if no caller with a scope may make the call.
	wholeCluster bool
	// needsOverride is set if the key "guest" must have an override.
	needsOverride bool
}

const (
	ann       = `{"policy":"TEAM-plan","key":"ann"}`
	guest     = `{"policy":"TEAM-api","key":"guest"}`
	inline    = `{"limit":{"name":"TEAM-route","algorithm":"sliding_log","rate":"1000/h"},"key":"ann"}`
	described = `"request":{"method":"GET","path":"/api","peer":"192.0.2.1"}`
)

var rules = []rule{
	{route: "GET /livez", roles: anybody},
	{route: "GET /readyz", target: "/readyz?verbose", roles: anybody},
	{route: "GET /healthcheck", roles: anybody},
	{route: "GET /ui", roles: anybody, status: 302},
	{route: "GET /ui/{file...}", target: "/ui/app.js", roles: anybody},
	{route: "GET /ui/{file...}", target: "/ui/api%2Factivity", roles: viewers},

	{route: "GET /", roles: viewers},
	{route: "GET /openapi.json", roles: viewers},
	{route: "GET /metrics", roles: viewers},
	{route: "GET /v1/policies", roles: viewers},
	{route: "GET /v1/cluster", roles: viewers},
	{route: "GET /v1/cluster", target: "/v1/cluster?policy=TEAM-api&key=ann", roles: viewers, outside: 404},
	{route: "GET /v1/keys/{policy}/{key...}", target: "/v1/keys/TEAM-plan/ann", roles: viewers, outside: 404},
	{route: "GET /v1/keys/{policy}/{key...}", target: "/v1/keys/inline:TEAM-route/ann", roles: viewers, outside: 404},
	{route: "POST /v1/peek", body: ann, roles: viewers, outside: 404},
	{route: "POST /v1/peek", body: `{"policy":"TEAM-plan","attributes":{"customer":"ann"}}`, roles: viewers, outside: 404},
	{route: "GET /ui/api/{data...}", target: "/ui/api/activity", roles: viewers},
	{route: "GET /ui/api/caller", roles: viewers},

	{route: "ANY /gateway", roles: checkers},
	{route: "ANY /gateway/*", target: "/gateway/api", roles: checkers},
	{route: "POST /json", body: `{"domain":"TEAM","descriptors":[{"entries":[{"key":"user","value":"ann"}]}]}`, roles: checkers, outside: 403},
	{route: "POST /v1/check", body: ann, roles: checkers, outside: 404},
	{route: "POST /v1/check", body: inline, roles: checkers, outside: 400},
	{route: "POST /v1/check", body: `{"attributes":{"path":"/plan","customer":"ann"}}`, roles: checkers},
	{route: "POST /v1/check/batch", body: `{"checks":[` + ann + `,` + inline + `]}`, roles: checkers, outside: 200},
	{route: "POST /v1/check/batch", body: `{"checks":[{"attributes":{"path":"/api"},"key":"ann"}]}`, roles: checkers},
	{route: "POST /v1/admit", body: `{` + described + `}`, roles: checkers},
	{route: "POST /v1/admit", body: `{"policy":"TEAM-api",` + described + `}`, roles: checkers, outside: 200},
	{route: "POST /v1/admit", body: `{"rate":"1000/h","name":"TEAM-route",` + described + `}`, roles: checkers, outside: 200},
	{route: "POST /v1/admit", body: `{"request":{"method":"GET","path":"/slots","peer":"192.0.2.1"}}`, roles: checkers},
	{route: "POST /v1/admit/batch", body: `{"admissions":[{` + described + `}]}`, roles: checkers},
	{route: "POST /v1/admit/batch", body: `{"admissions":[{"policy":"TEAM-api",` + described + `}]}`, roles: checkers, outside: 200},
	{route: "POST /v1/acquire", body: `{"policy":"TEAM-slots","key":"ann"}`, roles: checkers, outside: 404},
	{route: "POST /v1/acquire", body: `{"attributes":{"path":"/slots"},"key":"ann"}`, roles: checkers},
	{route: "POST /v1/renew", body: `{"lease":"LEASE"}`, roles: checkers, outside: 400},
	{route: "POST /v1/release", body: `{"lease":"LEASE"}`, roles: checkers, outside: 400},
	{route: "POST /v1/settle", body: `{"receipt":"RECEIPT","cost":5}`, roles: checkers, outside: 400},
	{route: "POST /v1/settle", body: `{"receipt":"RECEIPT","costs":{"total":5}}`, roles: checkers, outside: 400},
	{route: "POST /v1/pause", body: `{"policy":"TEAM-api","key":"paused","for_ms":600000}`, roles: checkers, outside: 404},
	{route: "POST /v1/adjust", body: `{"policy":"TEAM-plan","key":"ann","costs":{"total":3}}`, roles: checkers, outside: 404},

	{route: "POST /v1/check", target: "/v1/check?explain=1", body: `{"attributes":{"path":"/api"},"key":"ann","peek":true}`, roles: readers},
	{route: "GET /v1/policies/inline", roles: readers},
	{route: "POST /v1/why", body: `{"key":"ann"}`, roles: readers},
	{route: "POST /v1/why", body: `{"key":"banned"}`, roles: readers},
	{route: "POST /v1/why", body: ann, roles: readers, outside: 404},
	{route: "GET /v1/usage", target: "/v1/usage?policy=TEAM-plan", roles: readers, outside: 404},
	{route: "GET /v1/usage", target: "/v1/usage?policy=TEAM-plan&format=csv", roles: readers, outside: 404},
	{route: "GET /v1/top", roles: readers},
	{route: "GET /v1/top", target: "/v1/top?policy=TEAM-api", roles: readers, outside: 404},
	{route: "GET /v1/top", target: "/v1/top?policy=inline:TEAM-route", roles: readers, outside: 404},
	{route: "GET /v1/top", target: "/v1/top?policy=envoy:TEAM", roles: readers, outside: 404},
	{route: "GET /v1/overrides", roles: readers},
	{route: "GET /v1/overrides", target: "/v1/overrides?policy=TEAM-api", roles: readers, outside: 404},
	{route: "GET /v1/overrides/{policy}/{key...}", target: "/v1/overrides/TEAM-api/banned", roles: readers, outside: 404},
	{route: "POST /v1/overrides/get", body: guest, roles: readers, outside: 404, needsOverride: true},
	{route: "POST /ui/api/activity", roles: readers},
	{route: "POST /ui/api/inline", roles: readers},
	{route: "POST /ui/api/usage", body: `{"policy":"TEAM-plan"}`, roles: readers, outside: 404},

	{route: "PUT /v1/overrides/{policy}/{key...}", target: "/v1/overrides/TEAM-plan/guest", body: `{"unlimited":true}`, roles: helpers, outside: 404},
	{route: "PUT /v1/overrides/{policy}/{key...}", target: "/v1/overrides/inline:TEAM-route/guest", body: `{"blocked":true}`, roles: helpers, outside: 404},
	{route: "DELETE /v1/overrides/{policy}/{key...}", target: "/v1/overrides/TEAM-api/guest", roles: helpers, outside: 404, needsOverride: true},
	{route: "POST /v1/overrides/set", body: `{"policy":"TEAM-api","cidr":"10.0.0.0/8","blocked":true}`, roles: helpers, outside: 404},
	{route: "POST /v1/overrides/remove", body: guest, roles: helpers, outside: 404, needsOverride: true},
	{route: "DELETE /v1/keys/{policy}/{key...}", target: "/v1/keys/TEAM-plan/ann", roles: helpers, outside: 404},
	{route: "DELETE /v1/keys/{policy}/{key...}", target: "/v1/keys/inline:TEAM-route/ann", roles: helpers, outside: 404},
	{route: "POST /v1/reset", body: ann, roles: helpers, outside: 404},
	{route: "POST /v1/reset", body: `{"policy":"TEAM-plan","key":"ann","limit":"hour"}`, roles: helpers, outside: 404},

	{route: "POST /v1/check", target: "/v1/check?explain=1", body: `{"attributes":{"path":"/plan","customer":"ann"}}`, roles: admins},
	{route: "POST /v1/check", target: "/v1/check?explain=1", body: `{"attributes":{"path":"/plan","customer":"ann"},"cost":0,"receipt":true}`, roles: admins},
	{route: "POST /v1/adjust", body: `{"policy":"TEAM-plan","key":"ann","costs":{"total":-1}}`, roles: admins, outside: 404},
	{route: "POST /v1/reset", body: `{"policy":"TEAM-plan","key":"ann","limit":"total"}`, roles: admins, outside: 404},
	{route: "POST /v1/reset", body: `{"policy":"TEAM-plan","all":true}`, roles: admins, outside: 404},
	{route: "POST /v1/erase", body: ann, roles: admins, outside: 404},

	{route: "GET /v1/backup", roles: admins, wholeCluster: true},
	{route: "POST /v1/restore", body: "no backup", roles: admins, wholeCluster: true, status: 400},
	{route: "DELETE /v1/members/{id}", target: "/v1/members/gone", roles: admins, wholeCluster: true, status: 404},
	{route: "DELETE /v1/counters/{origin}", target: "/v1/counters/redis", roles: admins, wholeCluster: true},
	{route: "GET /v1/doctor", roles: admins, wholeCluster: true},
	{route: "POST /v1/config/diff", body: "no outline", roles: admins, wholeCluster: true, status: 400},
	{route: "GET /debug/pprof/{profile...}", target: "/debug/pprof/heap", roles: admins, wholeCluster: true},
	{route: "POST /ui/api/{action...}", target: "/ui/api/demo/stop", roles: admins, wholeCluster: true, status: 404},
}

func TestEveryRouteHasARule(t *testing.T) {
	t.Parallel()
	for _, r := range start(t).Routes() {
		route := r.Method + " " + r.Path
		if !slices.ContainsFunc(rules, func(r rule) bool { return r.route == route }) {
			t.Errorf("%s has no rule: say in this test who may call it, inside and outside a scope", route)
		}
	}
}

func TestRoutesFollowTheirRules(t *testing.T) {
	t.Parallel()
	c := start(t)
	for _, who := range callers() {
		for _, r := range rules {
			c.try(who, r, own)
			if r.outside == 0 {
				continue
			}
			refused := c.try(who, r, other)
			if namesTeam := strings.Contains(r.target+r.body, "TEAM"); !who.scoped || !namesTeam {
				continue
			}
			if unknown := c.try(who, r, absent); strings.ReplaceAll(refused, other, absent) != unknown {
				t.Errorf("%s %s tells %s which policies exist:\n%s\n%s", r.route, r.body, who, refused, unknown)
			}
		}
	}
}

// expected returns the status of the call of who about what a team has.
func (r *rule) expected(who caller, team string) int {
	switch {
	case who.role == "none" && r.roles != anybody:
		return http.StatusUnauthorized
	case !who.isAmong(r.roles), who.scoped && r.wholeCluster:
		return http.StatusForbidden
	case who.scoped && team != own:
		return r.outside
	}
	return cmp.Or(r.status, http.StatusOK)
}

// try makes the call of a rule about what a team has, and returns the response.
func (c *cluster) try(who caller, r rule, team string) (response string) {
	c.t.Helper()
	method, path, _ := strings.Cut(strings.Replace(r.route, "ANY", "GET", 1), " ")
	request := forTeam(method+" "+cmp.Or(r.target, path), team)
	body := forTeam(r.body, team)
	if before, after, found := strings.Cut(body, "RECEIPT"); found {
		body = before + c.receipt(team) + after
	}
	if before, after, found := strings.Cut(body, "LEASE"); found {
		body = before + c.lease(team) + after
	}
	if r.needsOverride && team != absent {
		c.must(forTeam("PUT /v1/overrides/TEAM-api/guest", team), `{"blocked":true}`)
	}

	sent := request + " " + body
	c.confined(who, sent, func() {
		w := c.call(who, request, body)
		response = w.Body.String()
		want := r.expected(who, team)
		// If both the role and the scope forbid a call, its body may show either first.
		isHidden := want == http.StatusForbidden && who.scoped && team != own && w.Code == r.outside
		if w.Code != want && !isHidden {
			c.t.Errorf("%s by %s: got %d, want %d: %.300s", sent, who, w.Code, want, response)
		}
		if want == http.StatusOK && who.scoped && team != own && strings.Contains(response, `"allowed":true`) {
			c.t.Errorf("%s by %s is admitted: %.300s", sent, who, response)
		}
		c.expectNoLeak(who, sent, fmt.Sprint(w.Header())+response)
	})
	return response
}

// The tests above would also pass if a token with a scope saw nothing at all.
func TestListsShowTheOwnTeam(t *testing.T) {
	t.Parallel()
	c := start(t)
	for request, want := range map[string][]string{
		"GET /metrics":            {`policy="shop-api"`, `name="shop-route"`},
		"GET /v1/policies":        {"shop-api"},
		"GET /v1/policies/inline": {"inline:shop-route"},
		"GET /v1/top":             {"shop-customer", "shop-route"},
		"GET /v1/overrides":       {"shop-api", "inline:shop-route"},
		"GET /ui/api/activity":    {"shop-api"},
		"GET /ui/api/caller":      {`"name":"read-of-shop","role":"read","policies":["shop-*",`, `"may":["view","read"]`},
	} {
		for _, text := range want {
			if got := c.call(caller{"read", true}, request, "").Body.String(); !strings.Contains(got, text) {
				t.Errorf("%s lacks %s: %.500s", request, text, got)
			}
		}
	}
}

func TestErrorsSuggestNoPolicyOfOthers(t *testing.T) {
	t.Parallel()
	c := start(t)
	// These names are in the scope, and nearest to one that is not.
	c.Write("murmurate.yaml", configuration()+"- {name: shopx-orders, limits: [{algorithm: sliding_log, rate: 5/h}]}\n")
	c.MustReload()
	for _, r := range rules {
		if r.outside == 0 {
			continue
		}
		misspell := strings.NewReplacer("TEAM-plan", "shop-orders", "TEAM-api", "shop-orders", "TEAM-slots", "shop-orders")
		method, path, _ := strings.Cut(r.route, " ")
		request := misspell.Replace(method + " " + cmp.Or(r.target, path))
		if got := c.call(caller{"admin", true}, request, misspell.Replace(r.body)).Body.String(); strings.Contains(got, "shopx") {
			t.Errorf("%s: %s", request, got)
		}
	}
	if got := c.call(root, "GET /v1/keys/shop-orders/ann", "").Body.String(); !strings.Contains(got, "shopx") {
		t.Errorf("an administrator gets no suggestion, so this test shows nothing: %s", got)
	}
}

func TestFingerprintsReachNoCounterOfOthers(t *testing.T) {
	t.Parallel()
	c := start(t)
	c.must("PUT /v1/overrides/zebra-plan/ann", `{"limits":[{"name":"hour","rate":"900/h"}]}`)
	theirs := c.fingerprint(other)
	who := caller{"admin", true}
	for _, key := range []string{theirs, " " + theirs} {
		target := `{"policy":"shop-plan","key":"` + key + `"`
		for _, call := range []struct {
			request, body string
			want          int
		}{
			{"POST /v1/check", target + `,"peek":true}`, 400},
			{"POST /v1/check", target + `}`, 200}, // a charge takes any key for plain text
			{"POST /v1/peek", target + `}`, 400},
			{"POST /v1/why", target + `}`, 400},
			{"POST /v1/why", `{"key":"` + key + `"}`, 400},
			{"POST /v1/adjust", target + `,"costs":{"total":5}}`, 400},
			{"POST /v1/reset", target + `,"limit":"total"}`, 400},
			{"POST /v1/erase", target + `}`, 400},
			{"POST /v1/overrides/set", target + `,"blocked":true}`, 400},
			{"POST /v1/overrides/get", target + `}`, 404},
			{"POST /v1/overrides/remove", target + `}`, 404},
		} {
			c.confined(who, call.request+" "+call.body, func() {
				if w := c.call(who, call.request, call.body); w.Code != call.want {
					t.Errorf("%s %s: got %d, want %d: %s", call.request, call.body, w.Code, call.want, w.Body)
				}
			})
		}
	}
	if got := c.call(who, "GET /v1/usage?policy=shop-plan&key="+theirs, "").Body.String(); strings.Contains(got, `"ann"`) {
		t.Errorf("the list of usage has the other team's row: %s", got)
	}
}

func TestTotalsLeaveOutOthers(t *testing.T) {
	t.Parallel()
	c := start(t)
	who := caller{"read", true}
	const ownChecks = 4 // of configured policies

	var top struct{ Busiest struct{ Total int } }
	testkit.Must(t, json.Unmarshal(c.call(who, "GET /v1/top", "").Body.Bytes(), &top))
	if want := ownChecks + 1; top.Busiest.Total != want {
		t.Errorf("the total of top is %d, want %d", top.Busiest.Total, want)
	}
	for line := range strings.Lines(c.call(who, "GET /metrics", "").Body.String()) {
		if !strings.HasPrefix(line, "#") && !strings.Contains(line, own) {
			t.Errorf("a series is not the team's own: %s", line)
		}
	}
	if got := c.call(who, "GET /v1/cluster", "").Body.String(); !strings.Contains(got, `"keys":null`) {
		t.Errorf("the members have a number of keys: %s", got)
	}
	var report dashboard.Report
	testkit.Must(t, json.Unmarshal(c.call(who, "GET /ui/api/activity", "").Body.Bytes(), &report))
	if m := report.Members[0]; m.Keys != 0 || m.ChecksPerSecond != 0 {
		t.Errorf("the dashboard has the figures of a member: %+v", m)
	}
}

func TestReadinessQuotesNoPolicyFile(t *testing.T) {
	t.Parallel()
	c := start(t)
	c.Write("murmurate.yaml", configuration()+"- {name: zebra-new, limits: [{algorithm: zebra, rate: 5/h}]}\n")
	if c.Reload(t.Context(), "test") == nil {
		t.Fatal("the file has no error")
	}
	for _, request := range []string{"GET /readyz?verbose", "GET /ui/api/activity"} {
		for _, who := range []caller{{"check", true}, {"none", true}} {
			c.expectNoLeak(who, request, c.call(who, request, "").Body.String())
		}
	}
}
