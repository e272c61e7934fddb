package compat

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
)

// planRequest is an HTTP request. In its body, RECEIPT and LEASE stand for the last ones returned.
type planRequest struct{ name, method, path, body string }

var planRequests = []planRequest{
	{"priced", "POST", "/v1/check", `{"policy":"llm","key":"k","attributes":{"model":"small"},"costs":{"input_tokens":701},"receipt":true}`},
	{"settle priced", "POST", "/v1/settle", `{"receipt":"RECEIPT","costs":{"output_tokens":185}}`},
	{"settle again", "POST", "/v1/settle", `{"receipt":"RECEIPT","costs":{"output_tokens":185}}`},
	{"unknown model", "POST", "/v1/check", `{"policy":"llm","key":"k","attributes":{"model":"other"},"costs":{"input_tokens":1000}}`},
	{"absent model", "POST", "/v1/check", `{"policy":"llm","key":"k","costs":{"input_tokens":1000}}`},
	{"amount", "POST", "/v1/check", `{"policy":"llm","key":"k","amounts":{"usd":"0.25"},"receipt":true}`},
	{"settle unpriced", "POST", "/v1/settle", `{"receipt":"RECEIPT","costs":{"seconds":3}}`},
	{"threshold", "POST", "/v1/settle", `{"receipt":"RECEIPT","amounts":{"usd":6}}`},
	{"over budget", "POST", "/v1/check", `{"policy":"llm","key":"k","amounts":{"usd":"5"}}`},
	{"plain cost of money", "POST", "/v1/check", `{"policy":"llm","key":"k","cost":2}`},
	{"budget", "GET", "/v1/keys/llm/k", ""},
	{"soft", "POST", "/v1/check", `{"policy":"included","key":"k","cost":24}`},
	{"billing day", "POST", "/v1/check", `{"policy":"billing","key":"k","attributes":{"day":"20"}}`},
	{"invalid billing day", "POST", "/v1/check", `{"policy":"billing","key":"k","attributes":{"day":"soon"}}`},
	{"id", "POST", "/v1/check", `{"policy":"credits","key":"k","cost":3,"id":"order-0123456789"}`},
	{"id again", "POST", "/v1/check", `{"policy":"credits","key":"k","cost":3,"id":"order-0123456789"}`},
	{"override", "PUT", "/v1/overrides/credits/k", `{"limits":[{"rate":"200/lifetime"}],"note":"contract"}`},
	{"layer", "PUT", "/v1/overrides/credits/k", `{"limits":[{"rate":"500/lifetime"}],"layer":true,"expires_in":"2h"}`},
	{"get layer", "GET", "/v1/overrides/credits/k", ""},
	{"with layer", "POST", "/v1/check", `{"policy":"credits","key":"k"}`},
	{"remove layer", "POST", "/v1/overrides/remove", `{"policy":"credits","key":"k","layer":true}`},
	{"without layer", "POST", "/v1/check", `{"policy":"credits","key":"k"}`},
	{"pause", "POST", "/v1/pause", `{"policy":"credits","key":"k","for_ms":3600000}`},
	{"paused", "POST", "/v1/check", `{"policy":"credits","key":"k"}`},
	{"probe", "POST", "/v1/check", `{"attributes":{"path":"/.env","ip":"192.0.2.1"}}`},
	{"ban", "POST", "/v1/check", `{"attributes":{"path":"/.env","ip":"192.0.2.1"}}`},
	{"covered by ban", "POST", "/v1/check", `{"attributes":{"path":"/admin/users","ip":"192.0.2.1"}}`},
	{"inline", "POST", "/v1/check", `{"key":"k","limit":{"algorithm":"sliding_log","rate":"5/h"}}`},
	{"purge", "DELETE", "/v1/counters/inline", ""},
	{"admit", "POST", "/v1/admit", `{"request":{"method":"POST","path":"/chat","query":"","peer":"203.0.113.9","headers":[["x-team","a"]]},
		"attributes":{"model":"small"},"costs":{"input_tokens":1000},"receipt":true}`},
	{"settle admitted", "POST", "/v1/settle", `{"receipt":"RECEIPT","cost":0}`},
	{"admit without key", "POST", "/v1/admit", `{"request":{"method":"POST","path":"/chat","query":"","peer":"203.0.113.9","headers":[]}}`},
	{"admit unmatched", "POST", "/v1/admit", `{"request":{"method":"GET","path":"/","query":"","ip":"203.0.113.9","headers":[]}}`},
	{"admit needs header", "POST", "/v1/admit", `{"request":{"method":"GET","path":"/credits","peer":"203.0.113.9","headers":[["x-team"]]}}`},
	{"admit needs body", "POST", "/v1/admit", `{"request":{` + loginRequest + `}}`},
	{"admit body", "POST", "/v1/admit", `{"request":{` + loginRequest + `,"body":"{\"user\":\"ann\"}"}}`},
	{"release admitted", "POST", "/v1/release", `{"lease":"LEASE"}`},
	{"admit denial", "POST", "/v1/admit", `{"request":{` + loginRequest + `,"body":"{\"user\":\"ann\"}"}}`},
	{"policies", "GET", "/v1/policies", ""},
}

const loginRequest = `"method":"POST","path":"/login","query":"","peer":"203.0.113.9","headers":[["content-type","application/json"]]`

var planCommands = []string{
	"check c --policy llm --amounts usd=0.25 --receipt",
	"settle RECEIPT --amounts usd=0.10",
	"quota c --policy llm",
	"quota k --policy included",
	"override set c --policy credits --limit 300/lifetime --layer --expires 2h --note trial",
	"override rm c --policy credits --layer",
	"pause c --policy credits --for 30min",
	"check c --policy credits",
	"purge redis",
}

// varyingField matches the fields that depend on the time or the node's keys, and those whose wording may change.
var varyingField = regexp.MustCompile(`(_ms|_at|\.(receipt|lease|fingerprint|digest|created|period_start|period_end|detail|message|hint|warnings\[\])|` +
	`\.(rows\[\]\.id|history_since|denied_call\.at|denials\[\]\.(first|last)|problem|fix)|` +
	`^(\.results\[\])?\.charged|^\.body|\.headers\[\]\[\])$`)

// Customers are billed by these answers, so the recording has their values as well as their types.
func TestPlans(t *testing.T) {
	t.Parallel()
	f := facts{}
	url := serve(t, "testdata/plans.yaml", t.TempDir()).url
	f.addAnswers(t, url, planRequests, planCommands)
	f.compare(t, "plans.txt")
}

// addAnswers sends the requests and then runs the commands, in order, and adds the values in their answers.
func (f facts) addAnswers(t *testing.T, url string, requests []planRequest, commands []string) {
	last := map[string]string{}
	withTokens := func(text string) string {
		return strings.NewReplacer("RECEIPT", last[".receipt"], "LEASE", last[".lease"]).Replace(text)
	}
	addAnswer := func(name, text string) {
		var answer any
		if err := json.Unmarshal([]byte(text), &answer); err != nil {
			t.Fatalf("%s: %v in %q", name, err, text)
		}
		if object, ok := answer.(map[string]any); ok {
			f.addAdmitHeaders(name, object)
		}
		walk("", answer, func(path string, value any) {
			last[path], _ = value.(string)
			if varyingField.MatchString(path) {
				f.addf("%s: %s is %T", name, path, value)
			} else {
				f.addf("%s: %s = %#v", name, path, value)
			}
		})
	}

	for _, r := range requests {
		resp, text := request(t, r.method, url+r.path, withTokens(r.body))
		f.addf("%s: %s %s returns %d", r.name, r.method, r.path, resp.StatusCode)
		addAnswer(r.name, text)
	}
	for _, command := range commands {
		args := strings.Fields(withTokens(command) + " -o json")
		text, code := run(t, []string{"MURMURATE_SERVER=" + url}, args...)
		f.addf("murmurate %s: exits with %d", command, code)
		addAnswer("murmurate "+command, text)
	}
}

// addAdmitHeaders adds the headers that an answer of /v1/admit tells the middleware to send.
func (f facts) addAdmitHeaders(name string, answer map[string]any) {
	headers, _ := answer["headers"].([]any)
	for _, header := range headers {
		pair := header.([]any)
		switch pair[0] {
		case "Ratelimit", "Ratelimit-Reset", "Retry-After", "Content-Length": // which depend on the time or the wording
			f.addf("%s: sends %s", name, pair[0])
		default:
			f.addf("%s: sends %s: %s", name, pair[0], pair[1])
		}
	}
}
