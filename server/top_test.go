package server

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/node"

	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const topPolicies = `
policies:
  - name: api
    match: {path: /api}
    key: [header:Authorization, ip]
    limits:
      - {name: burst, algorithm: token_bucket, rate: 1000/s}
      - {name: day, algorithm: sliding_log, rate: 2/day}
    overrides: [{key: banned, blocked: true}, {key: partner, unlimited: true}]
  - name: trial
    match: {path: /api}
    key: [ip]
    shadow: true
    limits: [{algorithm: sliding_log, rate: 1/day}]
  - name: site
    match: {path: /site}
    key: [global]
    exempt: [{method: [HEAD]}]
    limits: [{algorithm: sliding_log, rate: 2/day}]
  - name: jobs
    match: {path: /jobs}
    limits: [{name: slots, algorithm: concurrency, count: 1, ttl: 1m}]
`

const topQuota = `
  - name: quota
    match: {path: /quota}
    key: [header:Authorization]
    limits: [{algorithm: quota, rate: 2/year}]
`

// topServer is a server for the tests of top keys.
type topServer struct {
	*Server
	t *testing.T
}

func startTop(t *testing.T, name, text string, join ...topServer) topServer {
	t.Helper()
	o := testOptions(t, text)
	o.Settings["node.name"] = name
	for _, seed := range join {
		o.Settings["cluster.join"] = seed.node.GossipAddr().String()
	}
	return topServer{startWith(t, o), t}
}

// call sends a request to the server's listener, and returns the status and the body.
func (s topServer) call(method, path, body string, header ...string) (int, string) {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), method, s.URL()+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	for pair := range slices.Chunk(header, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return response.StatusCode, string(text)
}

func (s topServer) expect(status int, method, path, body string, header ...string) string {
	s.t.Helper()
	got, text := s.call(method, path, body, header...)
	if got != status {
		s.t.Fatalf("%s %s %s: status %d, want %d: %s", method, path, body, got, status, text)
	}
	return text
}

func (s topServer) report(query string) (r topkeys.Report) {
	s.t.Helper()
	if err := json.Unmarshal([]byte(s.expect(200, "GET", "/v1/top?"+query, "")), &r); err != nil {
		s.t.Fatal(err)
	}
	return r
}

// rows describes each key of l in a line, in alphabetical order.
func rows(l topkeys.List) (lines []string) {
	for _, k := range l.Keys {
		line := fmt.Sprintln(k.Policy, k.InlineName, k.Key, k.Count, k.Limit, map[bool]string{true: "blocked"}[k.Blocked], map[bool]string{true: "shadow"}[k.Shadow])
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	slices.Sort(lines)
	return lines
}

func TestTopCountsEveryPathOnce(t *testing.T) {
	t.Parallel()
	s := startTop(t, "n1", "top: {reveal_keys: true}"+topPolicies)
	named := func(key string) string { return `{"policy":"api","key":"` + key + `"}` }
	for range 3 {
		s.call("POST", "/v1/check", named("plain"))
		s.call("POST", "/v1/check", `{"attributes":{"path":"/api","ip":"192.0.2.1","headers":{"Authorization":"joint"}}}`)
		s.call("POST", "/v1/check", `{"key":"plain","limit":{"name":"api","algorithm":"sliding_log","rate":"1/day"}}`)
		s.call("POST", "/v1/acquire", `{"policy":"jobs","key":"worker"}`)
		s.call("GET", "/gateway/site", "")
	}
	s.expect(200, "POST", "/v1/check/batch", `{"checks":[`+strings.Repeat(named("batch")+",", 3)+named("banned")+","+named("partner")+
		`,{"key":"banned","attributes":{"path":"/api"}}]}`)
	s.expect(200, "POST", "/v1/check", `{"policy":"api","key":"later","cost":0,"receipt":true}`)
	s.Middleware()(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/jobs", nil))

	// None of these counts.
	s.expect(200, "POST", "/v1/check", `{"policy":"api","key":"peek","peek":true}`)
	s.expect(200, "POST", "/v1/check", `{"attributes":{"path":"/api"},"peek":true}`)
	s.expect(200, "POST", "/v1/check", `{"attributes":{"path":"/site","method":"HEAD"}}`)
	s.expect(400, "POST", "/v1/check", `{"policy":"api","key":"invalid","cost":-1}`)
	s.expect(200, "GET", "/v1/keys/api/plain", "")
	s.expect(200, "DELETE", "/v1/keys/api/plain", "")
	waiting, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, _, err := s.node.WaitAcquire(waiting, policy.Request{Policy: "jobs", Key: "worker"}); err == nil {
		t.Error("the only slot was given twice")
	}

	const joint = "api header:authorization=joint&ip=192.0.2.1/32"
	r := s.report("")
	if got, want := rows(r.Busiest), []string{
		"api banned 2", "api batch 3", joint + " 3", "api later 1", "api partner 1", "api plain 3", "inline api plain 3",
		"jobs ip=192.0.2.1/32 1", "jobs worker 3", "site global 3", "trial banned 1", "trial ip=192.0.2.1/32 3",
	}; !slices.Equal(got, want) {
		t.Errorf("busiest:\n got %q\nwant %q", got, want)
	}
	if got, want := rows(r.Denied), []string{
		"api banned 2 blocked", "api batch 1 day", joint + " 1 day", "api plain 1 day", "inline api plain 2 inline",
		"jobs worker 2 slots", "site global 1 site", "trial ip=192.0.2.1/32 2 trial shadow",
	}; !slices.Equal(got, want) {
		t.Errorf("denied:\n got %q\nwant %q", got, want)
	}
	if got := rows(s.report("policy=inline").Busiest); !slices.Equal(got, []string{"inline api plain 3"}) {
		t.Errorf("inline limits: %q", got)
	}
}

func TestTopFingerprintsSelectTheCounter(t *testing.T) {
	t.Parallel()
	const request = `{"policy":%q,"attributes":{"ip":"2001:db8::7","headers":{"Authorization":"bearer k"}}}`
	for name, c := range map[string]struct{ policy, check, before, beforeBody string }{
		"given key":          {policy: "api", check: `{"policy":"api","key":"a/b?c"}`},
		"like a fingerprint": {policy: "api", check: `{"policy":"api","key":"fp:0123456789abcdef0123456789abcdef"}`},
		"derived key":        {policy: "api", check: fmt.Sprintf(request, "api")},
		"several policies":   {policy: "api", check: `{"attributes":{"path":"/api","ip":"192.0.2.1"}}`},
		"global key":         {policy: "site", check: `{"policy":"site","key":"anyone"}`},
		"reset policy":       {"api", `{"policy":"api","key":"k"}`, "/v1/reset", `{"policy":"api","all":true}`},
		"former key":         {"quota", fmt.Sprintf(request, "quota"), "/v1/check", `{"policy":"quota","key":"header:authorization=bearer k"}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text := topPolicies
			if c.policy == "quota" {
				text += fmt.Sprintf("%snode: {data_dir: %q}", topQuota, t.TempDir())
			}
			s := startTop(t, "n1", text)
			if c.before != "" {
				s.expect(200, "POST", c.before, c.beforeBody)
			}
			for range 3 {
				s.call("POST", "/v1/check", c.check)
			}
			r := s.report("policy=" + c.policy)
			if len(r.Busiest.Keys) != 1 || len(r.Denied.Keys) != 1 || r.Denied.Keys[0].Key != "" {
				t.Fatalf("want one key, hidden: %+v", r)
			}
			path := c.policy + "/" + r.Denied.Keys[0].Fingerprint
			if text := s.expect(200, "GET", "/v1/keys/"+path, ""); !strings.Contains(text, `"used":2`) {
				t.Errorf("the peek shows no usage: %s", text)
			}
			s.expect(200, "PUT", "/v1/overrides/"+path, `{"unlimited":true}`)
			s.expect(200, "POST", "/v1/check", c.check)
			s.expect(200, "DELETE", "/v1/overrides/"+path, "")
			if status, _ := s.call("POST", "/v1/check", c.check); status == http.StatusOK {
				t.Error("admitted without the override")
			}
			if c.policy == "quota" {
				s.expect(200, "POST", "/v1/reset", fmt.Sprintf(`{"policy":"quota","key":%q,"limit":"quota"}`, r.Denied.Keys[0].Fingerprint))
			} else {
				s.expect(200, "DELETE", "/v1/keys/"+path, "")
			}
			s.expect(200, "POST", "/v1/check", c.check)
			s.expect(200, "PUT", "/v1/overrides/"+path, `{"blocked":true}`)
			s.call("POST", "/v1/check", c.check)
			// After the reset, a request with a former key is listed under its current one.
			if keys := s.report("policy=" + c.policy).Denied.Keys; !slices.ContainsFunc(keys, func(k topkeys.Key) bool { return k.Blocked }) {
				t.Errorf("not blocked: %+v", keys)
			}
		})
	}
}

func TestTopFingerprintOfAnInlineLimit(t *testing.T) {
	t.Parallel()
	s := startTop(t, "n1", topPolicies)
	const check = `{"key":%q,"peek":%v,"limit":{"name":"api","algorithm":"sliding_log","rate":"5/day"}}`
	s.expect(200, "POST", "/v1/check", fmt.Sprintf(check, "k", false))
	own := s.expect(200, "POST", "/v1/check", fmt.Sprintf(check, s.report("").Busiest.Keys[0].Fingerprint, true))
	if !strings.Contains(own, `"remaining":4`) {
		t.Errorf("the peek shows no usage: %s", own)
	}
}

func TestTopSettingsReload(t *testing.T) {
	t.Parallel()
	s := startTop(t, "n1", topPolicies)
	for _, step := range []struct {
		settings string
		want     []string
	}{
		{"{reveal_keys: true}", []string{"api partner 1"}},
		{"{}", []string{"api 2"}},
		{"{enabled: false}", nil},
	} {
		if err := os.WriteFile(s.options.File, []byte("top: "+step.settings+topPolicies), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := s.Reload(t.Context(), "test"); err != nil {
			t.Fatal(err)
		}
		s.expect(200, "POST", "/v1/check", `{"policy":"api","key":"partner"}`)
		if got := rows(s.report("").Busiest); !slices.Equal(got, step.want) {
			t.Errorf("%s: got %q, want %q", step.settings, got, step.want)
		}
	}
}

func TestTopOfThreeNodes(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const settings = "top: {reveal_keys: true}" + topPolicies
	first := startTop(t, "n1", settings)
	nodes := []topServer{first, startTop(t, "n2", settings, first), startTop(t, "n3", settings, first)}
	testkit.Eventually(t, "the nodes to reach each other", func() bool {
		return !slices.ContainsFunc(nodes, func(s topServer) bool { return s.report("").Nodes < 3 })
	})

	const checks = 36_000 // enough keys to overflow each node's sketch
	zipf := rand.NewZipf(rand.New(rand.NewPCG(20, 3)), 1.01, 1, 1_000_000)
	counts := make(map[string]uint64)
	batch := make([]policy.Request, 500)
	for i := range checks / len(batch) {
		for j := range batch {
			batch[j] = policy.Request{Policy: "trial", Key: fmt.Sprint("user:", zipf.Uint64())}
			counts[batch[j].Key]++
		}
		nodes[i%3].node.CheckAll(t.Context(), batch)
	}
	for _, s := range nodes {
		r := s.report("")
		if r.Busiest.Total != checks || len(r.Busiest.Keys) != 20 {
			t.Fatalf("%d keys of %d checks, without %v", len(r.Busiest.Keys), r.Busiest.Total, r.Missing)
		}
		listed := make(map[string]bool)
		least := uint64(checks)
		for _, k := range r.Busiest.Keys {
			n := counts[k.Key]
			if n < k.Count || n > k.Count+k.Error {
				t.Errorf("%+v: the true count is %d", k, n)
			}
			listed[k.Key] = true
			least = min(least, n)
		}
		for key, n := range counts {
			if !listed[key] && n > least {
				t.Errorf("%s has %d checks, more than a listed key's %d", key, n, least)
			}
		}
	}

	(*node.Node)(nodes[1].node).Calls().Handle(topkeys.Service, func(ctx context.Context, _ string, _ []byte) ([]byte, error) {
		<-ctx.Done() // answers only when the node closes
		return nil, ctx.Err()
	})
	nodes[2].top.Configure(topkeys.Settings{})
	want := []topkeys.Missing{{Node: "n2", Reason: topkeys.Unreachable}, {Node: "n3", Reason: topkeys.Disabled}}
	if r := first.report(""); r.Nodes != 1 || r.Busiest.Total != checks/3 || !slices.Equal(r.Missing, want) {
		t.Errorf("%d checks on %d nodes, without %v", r.Busiest.Total, r.Nodes, r.Missing)
	}
}
