package httpapi

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
)

const plansConfig = `
policies:
  - name: llm
    match: {path: /llm}
    key: [attr:team]
    limits: [{algorithm: quota, rate: 2.50/month, unit: usd, notify_at: [80%], anchor_from: attr:day, count_from: attr:budget, max_count: 99.50}]
    prices: {by: attr:model, per: 1M, sets: [{name: small, costs: {input_tokens: 0.15, output_tokens: 0.60}}]}
  - name: included
    match: {path: /included}
    limits: [{algorithm: quota, rate: 10/week, soft: true, unit: images, anchor: sunday, starts_at: "09:00"}]
  - name: credits
    match: {path: /credits}
    limits: [{algorithm: quota, rate: 5/lifetime}]
  - name: probe
    match: {path: /.env}
    key: [ip]
    limits: [{algorithm: fixed_window, rate: 1/min}]
    cooldown: {for: [1min, 10min], covers: {path: /shop, header: [{name: X-Token, value: hidden}]}}
  - name: login
    match: {path: /login}
    key: ["header:X-Api-Key | cookie:sid | body:user"]
    limits: [{algorithm: token_bucket, rate: 1/h}]
  - name: slots
    match: {path: /slots}
    limits: [{algorithm: concurrency, count: 1}]
  - name: queue
    match: {path: /queue}
    limits: [{algorithm: leaky_bucket, rate: 1/s, burst: 5}]
`

func plansAPI(t *testing.T) http.Handler {
	node := configured(t, plansConfig)
	return New(Options{
		Node: node, Overrides: node, Explain: node.Explain, Tokens: []string{adminToken},
		Fields: Fields{Dialects: []Dialect{IETF}}, CORSOrigins: []string{"https://app.example"},
	}).Handler()
}

// planStep is a POST, or a GET if it has no body. RECEIPT stands for the latest receipt.
type planStep struct {
	path, body string
	status     int
	want       string // parts of the response, separated by " ... "
}

const smallModel = `"attributes":{"path":"/llm","team":"a","model":"small","day":15}`

var planSteps = []planStep{
	{"/v1/check?explain=1", `{` + smallModel + `,"costs":{"input_tokens":700},"receipt":true}`, 200,
		`"unit":"micro-usd","money":{"currency":"usd","limit":"2.50","remaining":"2.499895","used":"0.000105","excess":"0.00","charged":"0.000105"}` +
			` ... "amounts":{"llm":"0.000105"},"price_set":"small","anchors":{"llm":15}`},
	{"/v1/settle", `{"receipt":"RECEIPT","amounts":{"usd":"2.75"}}`, 200, `"used":"2.50","excess":"0.25","charged":"2.75"},"crossed":[80],"excess":250000`},
	{"/v1/peek", `{"counts":{"llm":10.25},"policy":"llm","key":"a"}`, 200, `"limit":"10.25","remaining":"7.50"`},
	{"/v1/overrides/set", `{"policy":"llm","key":"a","limits":[{"count":3.10,"period":"month"}]}`, 200, `"count":3.10 ... "period":"month" ... "in_force":true`},
	{"/v1/keys/llm/a", "", 200, `"limit":"3.10","remaining":"0.35"`},
	{"/v1/overrides/set", `{"policy":"llm","key":"a","limits":[{"rate":"3/month","unit":"eur"}]}`, 400, `limits[0].unit`},
	{"/v1/check/batch", `{"checks":[{"policy":"llm","key":"b","cost":1,"amounts":{"USD":"0.1"}},{"policy":"llm","key":"b"}]}`, 200, `"charged":"0.10" ... checks[1].attributes.model`},
	{"/v1/check", `{"policy":"llm","key":"b","amounts":{"usd":"-0.0000001"}}`, 400, `amounts.usd: must not be negative`},
	{"/v1/check", `{"policy":"llm","key":"b","amounts":{"usd":"1","USD":"2"}}`, 400, `given twice`},
	{"/v1/check", `{"policy":"llm","key":"b","amounts":{"usd":"1","eur":"1"}}`, 400, `amounts.eur`},
	{"/v1/check", `{"key":"b","limit":{"algorithm":"token_bucket","rate":"1/h","burst":2.50,"unit":"eur"},"amounts":{"eur":"1"}}`, 200, `"remaining":"1.50"`},
	{"/v1/check", `{"key":"b","limit":{"algorithm":"quota","rate":"1/week","anchor":5,"starts_at":"09:00","soft":true,"durable":false},"cost":3}`, 200, `"reset_after_ms":550800000 ... "excess":2`},
	{"/v1/check", `{"policy":"included","key":"a","cost":13}`, 200, `"unit":"images","soft":true,"excess":3`},
	{"/v1/keys/credits/a", "", 200, `"reset_after_ms":-1 ... "window_ms":0`},
	{"/v1/check", `{"policy":"credits","key":"a","cost":5}`, 200, `"reset_after_ms":-1,"next_unit_ms":-1`},
	{"/v1/check", `{"policy":"credits","key":"a"}`, 403, `"retry_after_ms":-1`},
	{"/v1/policies", "", 200, `"max_count":99.50 ... "input_tokens":"0.15" ... "starts_at":"09:00" ... "then":["10m"],"forget_after":"24h"`},
	{"/v1/check?explain=1", `{"attributes":{"ip":"203.0.113.9","path":"/shop","headers":{"X-Token":"hidden"}}}`, 200, `"covered":true`},

	{"/v1/pause", `{"policy":"queue","key":"a","for_ms":2000}`, 200, `"retry_after_ms":2000 ... "cooling":true`},
	{"/v1/pause", `{"policy":"queue","key":"a","for_ms":9223372036854775807}`, 200, `"retry_after_ms":3600000`},
	{"/v1/pause", `{"policy":"queue","key":"a","for_ms":1}`, 200, `"retry_after_ms":3600000`},
	{"/v1/check", `{"policy":"queue","key":"a"}`, 429, `"cooling":true`},
	{"/v1/pause", `{"policy":"llm","attributes":{"team":"c"},"for_ms":5}`, 200, `"cooling":true`},
	{"/v1/pause", `{"policy":"queue","for_ms":1}`, 400, `"field":"key"`},
	{"/v1/pause", `{"policy":"absent","key":"a","for_ms":1}`, 404, `no policy`},

	admitStep(`"path":"/free","headers":[["authorization"],["cookie"]]`, `"allowed":true,"status":200,"headers":[]`),
	admitStep(`"headers":[["content-type"],["x-forwarded-for"],["origin"],["accept"]]`, `{"needs":{"headers":["content-type","x-forwarded-for","origin"]}}`),
	admitStep(`"path":"/login","headers":[["X-API-KEY"],["cookie"]]`, `{"needs":{"headers":["x-api-key"]}}`),
	admitStep(`"path":"/login","headers":[["cookie"]]`, `{"needs":{"headers":["cookie"]}}`),
	admitStep(`"path":"/login"`, `{"needs":{"query":true,"body":65536,"fields":["user"]}}`),
	admitStep(`"path":"/login","query":"","body":false`, `{"allowed":true`),
	admitStep(`"path":"/login","query":"","body":"user=%C3%A9"`, `{"allowed":true`),
	admitStep(`"path":"/login","query":"","body":"{\"user\":\"\u00c3\u00a9\"}"`, `{"allowed":false,"status":429 ... ["Retry-After","3600"]`),
	admitStep(`"path":"/login","headers":[["x-api-key","k"],["cookie"],["origin","https://app.example"]]`, `{"allowed":true ... ["Vary","Origin"]`),
	admitStep(`"path":"/%zz/../%6cogin","headers":[["x-api-key","k"],["content-type","application/grpc"]]`, `{"allowed":false,"status":200 ... ["Grpc-Status","8"]`),
	admitStep(`"path":"/slots","peer":"[::ffff:203.0.113.9]:80"`, `"lease":" ... "expires_in_ms":30000`),
	admitStep(`"path":"/slots","ip":"203.0.113.9","headers":[["x-forwarded-for"]]`, `{"allowed":false,"status":429`),
	admitStep(`"path":"/queue"`, `"body":"","delay_ms":0`),
	admitStep(`"path":"/queue"`, `"body":"","delay_ms":1000`),
	admitStep(`"path":"/llm"`, `{"allowed":false,"status":400 ... attributes.model is missing or not valid`),
	{"/v1/pause", `{"policy":"login","key":"header:x-api-key=k","for_ms":5000}`, 200, `"remaining":0`},
	admitStep(`"path":"/login","headers":[["x-api-key","k"]]`, `"status":429 ... Temporarily Paused`),
	{"/v1/pause", `{"policy":"probe","attributes":{"ip":"203.0.113.7"},"for_ms":5000}`, 200, `"remaining":1`},
	admitStep(`"path":"/.env","ip":"203.0.113.7"`, `"status":429 ... requests are paused: probe; try again in 5`),
	{"/v1/admit", `{"request":{"method":"GET","headers":[["a","\u0100"]]}}`, 400, `request.headers[0] ... Latin-1`},
}

func admitStep(request, want string) planStep {
	return planStep{"/v1/admit", `{"request":{"method":"POST",` + request + `}}`, 200, want}
}

func (s *planStep) method() string {
	if s.body == "" {
		return http.MethodGet
	}
	return http.MethodPost
}

// The virtual clock stands at midnight on Saturday, January 1, 2000.
func TestPlansThroughTheAPI(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		api := plansAPI(t)
		receipt := ""
		receipts := regexp.MustCompile(`"receipt":"([^"]+)"`)
		for _, s := range planSteps {
			w := serve(api, s.method(), s.path, strings.Replace(s.body, "RECEIPT", receipt, 1), withToken...)
			if found := receipts.FindStringSubmatch(w.Body.String()); found != nil {
				receipt = found[1]
			}
			for part := range strings.SplitSeq(s.want, " ... ") {
				if w.Code != s.status || !strings.Contains(w.Body.String(), part) {
					t.Errorf("%s %s:\n got %d %swant %d with %s", s.path, s.body, w.Code, w.Body, s.status, part)
				}
			}
		}
	})
}

func TestSecretsInCoversAreRedacted(t *testing.T) {
	t.Parallel()
	api := plansAPI(t)
	for _, accept := range []string{"application/json", "application/vnd.murmurate.client.v1"} {
		if body := serve(api, "GET", "/v1/policies", "", "Accept", accept).Body.String(); strings.Contains(body, "hidden") || !strings.Contains(body, redacted) {
			t.Errorf("%s: %s", accept, body)
		}
	}
	if body := serve(api, "GET", "/v1/policies", "", withToken...).Body.String(); !strings.Contains(body, "hidden") {
		t.Errorf("redacting changed the policy: %s", body)
	}
}

// planCalls are those of apiCalls for money, pauses and /v1/admit.
func planCalls(t *testing.T, failing http.Handler) []apiCall {
	api := plansAPI(t)
	large := strings.Repeat(" ", maxBody)
	const (
		byRate   = `{"request":{"method":"GET"},"rate":"1/h","name":"GET /"}`
		withheld = `{"request":{"method":"GET","headers":[["content-type"]]}}`
		batch    = `{"admissions":[` + exampleAdmit + "," + byRate + "," + withheld + `]}`
	)
	calls := []apiCall{
		{api: api, method: "POST", path: "/v1/check", body: `{"policy":"llm","key":"crossing","amounts":{"usd":"2"}}`, status: 200},
		{api: api, method: "POST", path: "/v1/admit", body: exampleAdmit + large, status: 413},
		{api: api, method: "POST", path: "/v1/pause", body: examplePause + large, status: 413},
		{api: api, method: "POST", path: "/v1/admit", body: byRate, status: 200},
		{api: api, method: "POST", path: "/v1/admit/batch", body: batch, status: 200},
		{api: api, method: "POST", path: "/v1/admit/batch", body: batch + large, status: 413},
		{api: api, method: "POST", path: "/v1/admit/batch", body: `{"admissions":[{}]}`, status: 200, refused: true},
		{api: api, method: "POST", path: "/v1/admit/batch", body: `{"admissions":[]}`, status: 400, refused: true},
		{api: api, method: "POST", path: "/v1/admit", body: `{}`, status: 400, refused: true},
		{api: api, method: "POST", path: "/v1/admit", body: `{"request":{"method":"GET","headers":[[]]}}`, status: 400, refused: true},
		{api: api, method: "POST", path: "/v1/pause", body: `{"policy":"queue","key":"a"}`, status: 400, refused: true},
		{api: failing, method: "POST", path: "/v1/pause", body: `{"policy":"api","key":"a","for_ms":1}`, status: 503},
	}
	for _, s := range planSteps {
		if !strings.Contains(s.body, "RECEIPT") {
			calls = append(calls, apiCall{api: api, method: s.method(), path: s.path, body: s.body, status: s.status, header: withToken})
		}
	}
	return calls
}

func FuzzAdmit(f *testing.F) {
	for _, s := range planSteps {
		if s.path == "/v1/admit" {
			f.Add(s.body)
		}
	}
	h := New(Options{Node: withPolicies(f, api())}).Handler()
	f.Fuzz(func(t *testing.T, body string) {
		if w := serve(h, "POST", "/v1/admit", body); w.Code >= http.StatusInternalServerError {
			t.Errorf("status %d: %s", w.Code, w.Body)
		}
	})
}
