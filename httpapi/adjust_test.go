package httpapi

import (
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const billingConfig = `
policies:
  - name: plan
    key: [attr:customer]
    store_keys: true
    keep_usage: 400d
    limits:
      - {name: month, algorithm: quota, rate: 100/month, spill_to: credits}
      - {name: credits, algorithm: quota, rate: 50/lifetime}
  - name: llm
    key: [attr:customer]
    limits: [{algorithm: quota, rate: 10/quarter, unit: usd}]
    tiers: {by: attr:plan, sets: [{name: staff, unlimited: true}]}
    prices:
      by: attr:model
      per: 1k
      sets:
        - {name: "small*", costs: {input_tokens: $1}, above: [{input_tokens: 200k, costs: {input_tokens: 2}}]}
`

var withCheckToken = []string{"Authorization", "Bearer check"}

// billingAPI returns the API of a real node. acme has used 40 of plan, and 4 dollars of llm.
func billingAPI(t *testing.T) (*API, *testkit.Log) {
	t.Helper()
	log := new(testkit.Log)
	a := New(Options{
		Node: configured(t, billingConfig), Logger: slog.New(slog.NewTextHandler(log, nil)),
		Tokens: []string{adminToken}, CheckTokens: []string{"check"},
	})
	for _, body := range []string{`{"policy":"plan","key":"acme","cost":40}`, `{"policy":"llm","key":"acme","amounts":{"usd":4}}`} {
		if w := serve(a.Handler(), "POST", adjustPath, body, withCheckToken...); w.Code != http.StatusOK {
			t.Fatalf("%s: %s", body, w.Body)
		}
	}
	return a, log
}

// books returns the usage of both policies as CSV.
func books(h http.Handler) string {
	const path = "/v1/usage?format=csv&policy="
	return serve(h, "GET", path+"plan", "", withToken...).Body.String() + serve(h, "GET", path+"llm", "", withToken...).Body.String()
}

func TestSubtractionSaysWhatWasApplied(t *testing.T) {
	t.Parallel()
	a, _ := billingAPI(t)
	w := serve(a.Handler(), "POST", adjustPath, `{"policy":"plan","key":"acme","cost":-70}`, withToken...)
	if !strings.Contains(w.Body.String(), `"cost":-40,`) {
		t.Errorf("70 are subtracted from 40: %d %s", w.Code, w.Body)
	}
}

func TestOnlyAdministratorsListEraseAndSubtract(t *testing.T) {
	t.Parallel()
	a, _ := billingAPI(t)
	h := a.Handler()
	public := a.Public()
	before := books(h)
	fingerprint := regexp.MustCompile(`fp:\w+`).FindString(before)
	const plan = `{"policy":"plan","key":"acme",`
	const llm = `{"policy":"llm","key":"acme",`
	refuses := func(status int, method, path, body string, header ...string) {
		t.Helper()
		if w := serve(h, method, path, body, append(header, withCheckToken...)...); w.Code != status {
			t.Errorf("a check token, %s %q: %d %s", path, body, w.Code, w.Body)
		}
		if w := serve(public, method, path, body, append(header, withToken...)...); w.Code != status {
			t.Errorf("the public listener, %s %q: %d %s", path, body, w.Code, w.Body)
		}
	}
	for body, status := range map[string]int{
		plan + `"cost":-1}`:                                   403,
		plan + `"co\u0073t":-0.1e1}`:                          403,
		plan + `"costs":{"month":-1,"credits":5}}`:            403,
		llm + `"costs":{"micro-usd":-1}}`:                     403,
		llm + `"costs":{"input_tokens":-1}}`:                  403,
		llm + `"amounts":{"USD":"$-1"}}`:                      403,
		llm + `"amounts":{"usd":"\u22121"}}`:                  403,
		llm + `"amounts":{"usd":-1e-9}}`:                      403,
		plan + `"cost":1,"cost":-1}`:                          400,
		plan + `"cost":null,"cost":-1}`:                       400,
		plan + `"cost":1,"Cost":-1}`:                          400,
		plan + `"cost":-1,"costs":{}}`:                        400,
		plan + `"costs":{"month":-1,"month":1}}`:              400,
		plan + `"cost":9223372036854775807}`:                  400,
		plan + `"cost":18446744073709551615}`:                 400,
		llm + `"amounts":{"usd":-1,"USD":1}}`:                 400,
		llm + `"amounts":{"usd":-1},"costs":{"micro-usd":1}}`: 400,
	} {
		refuses(status, "POST", adjustPath, body)
	}
	refuses(403, "POST", adjustPath, `{"policy":"plan","cost":1,"key":"`+fingerprint+`"}`)
	refuses(400, "POST", adjustPath, `{"policy":"plan","cost":1,"key":"`+strings.ToUpper(fingerprint)+`"}`)
	refuses(403, "POST", "/v1/erase", `{"policy":"plan","key":"acme"}`)
	refuses(403, "GET", "/v1/usage?policy=plan&key=acme", "")
	refuses(403, "HEAD", "/v1/usage?policy=plan&format=csv", "")

	call := wire.AdjustmentCall(&policy.Adjustment{Target: policy.Target{Policy: "plan", Key: "attr:customer=acme"}, Cost: -1})
	binary := string(wire.EncodeBatch([][]byte{call.Encode()}))
	refuses(403, "POST", adjustPath, binary, "Content-Type", wire.MediaType)
	refuses(403, "POST", "/v1/erase", binary, "Content-Type", wire.MediaType)
	refuses(200, "POST", "/v1/check/batch", binary, "Content-Type", wire.MediaType) // the refusal is in the reply

	if after := books(h); after != before || !strings.Contains(after, ",100,40,0,") {
		t.Errorf("the usage was\n%sand is\n%s", before, after)
	}
}

func TestSubtractionAndErasureAreAudited(t *testing.T) {
	t.Parallel()
	a, log := billingAPI(t)
	h := a.Handler()
	const credit = `{"policy":"plan","key":"acme","cost":-15,"id":"sorry-acme"}`
	for _, step := range []struct{ path, body, answer, logged string }{
		{adjustPath, credit, `"remaining":75`, `"usage adjusted" policy=plan fingerprint=fp:.* cost=-15 repeated=false new=.* caller=token:`},
		{adjustPath, credit, `"remaining":75.*"repeated":true`, `cost=-15 repeated=true`},
		{adjustPath, `{"policy":"llm","attributes":{"customer":"acme"},"amounts":{"usd":"-2.5"}}`, `"used":"1.50"`, `costs=usd:-2.50`},
		{"/v1/erase", `{"policy":"plan","key":"acme"}`, `{"found":true}`, `"key erased" policy=plan fingerprint=fp:.* found=true caller=token:`},
		{"/v1/erase", `{"policy":"plan","key":"acme"}`, `{"found":false}`, `found=false`},
	} {
		answer := serve(h, "POST", step.path, step.body, withToken...).Body.String()
		if !regexp.MustCompile(step.answer).MatchString(answer) || !regexp.MustCompile(step.logged).MatchString(log.String()) {
			t.Errorf("%s %s: got %sand the log\n%s", step.path, step.body, answer, log)
		}
	}
	if rest := log.String() + books(h); strings.Contains(rest, "acme") {
		t.Errorf("the key is in the log or the list:\n%s", rest)
	}
}

func TestUsageErrorsSayWhatToChange(t *testing.T) {
	t.Parallel()
	a, _ := billingAPI(t)
	h := a.Handler()
	says := func(want, method, path, body string) {
		t.Helper()
		w := serve(h, method, path, body, withToken...)
		if w.Code != http.StatusBadRequest || !regexp.MustCompile(want).MatchString(w.Body.String()) {
			t.Errorf("%s %s: got %s, want %s", path, body, w.Body, want)
		}
	}
	for query, want := range map[string]string{
		"period=11/2026":            "period: .*previous",
		"period=2026-13&format=csv": "period: .*previous",
		"period=all&period=current": "period: must be given at most once",
		"cursor=2":                  "cursor: .*next_cursor",
		"name=monht":                "name: .*month",
		"sort=key":                  "sort: .*percent",
		"key=":                      "key: is empty",
		"page_size=0":               "page_size: .*1 to 10000",
		"limit=month":               "limit: .*use name=",
		"only_excess=maybe":         "only_excess: must be 1",
		"only-excess=1":             "did you mean .*only_excess",
		"format=xlsx":               "format: must be json or csv",
	} {
		says(want, "GET", "/v1/usage?policy=plan&"+query, "")
	}
	for fields, want := range map[string]string{
		`"id":"a"`:                 "give cost, costs or amounts",
		`"cost":-1.5`:              "cost: must be a whole number",
		`"cost":-1e30`:             "cost: must be -10+ to 10+",
		`"cost":-1`:                "cost: .*amounts",
		`"amount":{"usd":-1}`:      "did you mean .*amounts",
		`"amounts":{"usd":"-ten"}`: "amounts.usd: .*such as",
		`"amounts":{"eur":-1}`:     "amounts.eur: .*usd",
	} {
		says(want, "POST", adjustPath, `{"policy":"llm","key":"acme",`+fields+`}`)
	}
	says("spill_to", "POST", checkPath, `{"key":"a","limit":{"algorithm":"fixed_window","rate":"5/h","spill_to":"credits"}}`)
}

func TestPoliciesShowBillingSettings(t *testing.T) {
	t.Parallel()
	a, _ := billingAPI(t)
	call := get(a.Handler(), policiesPath, http.StatusOK)
	w := serve(call.api, call.method, call.path, "", withToken...)
	judgeAnswer(t, call.path, operationOf(t, described(t, true), &call), w)
	for _, want := range []string{`"store_keys":true`, `"keep_usage":"400d"`, `"spill_to":"credits"`, `"unlimited":true`, `"above":[{"input_tokens":200000`} {
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s is not in %s", want, w.Body)
		}
	}
}
