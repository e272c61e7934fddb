package compat

import "testing"

const (
	invoicePolicies = "testdata/invoices.yaml"

	modelCheck = `{"policy":"llm","key":"k","attributes":{"model":"small"},"costs":{"input_tokens":100,"uncached_input_tokens":100},"receipt":true}`
	twoRates   = `{"rate":"1/h;50000/day","name":"login","key":"ann","request":{` + loginRequest + `}}`
)

var invoiceRequests = []planRequest{
	{"within the tier", "POST", "/v1/check", `{"policy":"metered","key":"acme","attributes":{"plan":"pro"},"cost":80}`},
	{"after a downgrade", "POST", "/v1/check", `{"policy":"metered","key":"acme"}`},
	{"excess", "GET", "/v1/usage?policy=metered", ""},
	{"subtract too much", "POST", "/v1/adjust", `{"policy":"metered","key":"acme","cost":-500}`},
	{"ended periods", "GET", "/v1/usage?policy=metered&ended_since=2020-01-01", ""},
	{"ended and current", "GET", "/v1/usage?policy=metered&ended_since=2020-01-01&period=current", ""},
	{"cycle", "POST", "/v1/check", `{"policy":"subscription","key":"acme","attributes":{"since":"2025-08-31T09:30:15Z"}}`},
	{"invalid cycle", "POST", "/v1/check", `{"policy":"subscription","key":"acme","attributes":{"since":"soon"}}`},
	{"large log", "POST", "/v1/check", `{"policy":"log","key":"k","cost":200000}`},

	{"before gemini", "POST", "/v1/check", modelCheck},
	{"gemini usage", "POST", "/v1/settle",
		`{"receipt":"RECEIPT","usage":{"promptTokenCount":900,"cachedContentTokenCount":500,"candidatesTokenCount":20,"thoughtsTokenCount":7}}`},
	{"before bedrock", "POST", "/v1/check", modelCheck},
	{"bedrock usage", "POST", "/v1/settle", `{"receipt":"RECEIPT","usage":{"inputTokens":50,"cacheReadInputTokens":900,"outputTokens":20,"totalTokens":970}}`},
	{"before langchain", "POST", "/v1/check", modelCheck},
	{"langchain usage", "POST", "/v1/settle", `{"receipt":"RECEIPT","usage":{"input_tokens":350,"output_tokens":40,"input_token_details":{"cache_read":100}}}`},
	{"before vercel", "POST", "/v1/check", modelCheck},
	{"vercel usage", "POST", "/v1/settle", `{"receipt":"RECEIPT","usage":{"inputTokens":300,"outputTokens":30,"inputTokenDetails":{"cacheReadTokens":200}}}`},
	{"before calls", "POST", "/v1/check", modelCheck},
	{"calls", "POST", "/v1/settle", `{"receipt":"RECEIPT","calls":[{"usage":{"prompt_tokens":300,"completion_tokens":10}},
		{"model":"large","usage":{"input_tokens":9000,"output_tokens":200}}]}`},
	{"before events", "POST", "/v1/check", modelCheck},
	{"events", "POST", "/v1/settle", `{"receipt":"RECEIPT","usage_events":[{"input_tokens":70,"output_tokens":1},{"input_tokens":0,"output_tokens":90}]}`},
	{"before partial", "POST", "/v1/check", modelCheck},
	{"partial", "POST", "/v1/settle", `{"receipt":"RECEIPT","usage":{"input_tokens":10,"output_tokens":1},"partial":true}`},

	{"two rates", "POST", "/v1/admit", twoRates},
	{"two rates deny", "POST", "/v1/admit", twoRates},
	{"why", "POST", "/v1/why", `{"key":"ann"}`},
	{"inline policies", "GET", "/v1/policies/inline", ""},
	{"inline key", "GET", "/v1/keys/inline:login/ann", ""},
	{"inline override", "PUT", "/v1/overrides/inline:login/ann", `{"limits":[{"rate":"5/h"}]}`},
	{"with inline override", "POST", "/v1/admit", twoRates},
	{"policies", "GET", "/v1/policies", ""},
}

var invoiceCommands = []string{
	"why ann",
	"peek ann --policy inline:login",
	"reset ann --policy inline:login",
	"usage --policy metered --ended-since 2020-01-01",
}

func TestInvoiceAnswers(t *testing.T) {
	t.Parallel()
	f := facts{}
	url := serve(t, invoicePolicies, t.TempDir()).url
	f.addAnswers(t, url, invoiceRequests, invoiceCommands)
	f.addColumns(t, url+"/v1/usage?policy=llm&format=csv&ended_since=2020-01-01")

	// The findings depend on the machine. TestRunningNode has their schema.
	resp, _ := request(t, "GET", url+"/v1/doctor", "")
	f.addf("doctor: GET /v1/doctor returns %d %q", resp.StatusCode, resp.Header.Get("Content-Type"))
	f.compare(t, "invoices.txt")
}
