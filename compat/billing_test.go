package compat

import (
	"strings"
	"testing"
)

var billingRequests = []planRequest{
	{"allowance", "POST", "/v1/check", `{"policy":"prepaid","key":"acme","cost":90}`},
	{"spill", "POST", "/v1/check", `{"policy":"prepaid","key":"acme","cost":30,"receipt":true}`},
	{"refund credits", "POST", "/v1/settle", `{"receipt":"RECEIPT","cost":25}`},
	{"over both", "POST", "/v1/check", `{"policy":"prepaid","key":"acme","cost":36}`},
	{"unlimited tier", "POST", "/v1/check", `{"policy":"prepaid","attributes":{"customer":"own","plan":"internal"},"cost":1000}`},
	{"subtract", "POST", "/v1/adjust", `{"policy":"prepaid","key":"acme","cost":-5,"id":"ticket-81"}`},
	{"subtract again", "POST", "/v1/adjust", `{"policy":"prepaid","key":"acme","cost":-5,"id":"ticket-81"}`},
	{"reused id", "POST", "/v1/adjust", `{"policy":"prepaid","key":"acme","cost":-6,"id":"ticket-81"}`},
	{"add excess", "POST", "/v1/adjust", `{"policy":"quarterly","key":"acme","cost":907}`},
	{"usage", "GET", "/v1/usage?policy=prepaid", ""},
	{"usage of a key", "GET", "/v1/usage?policy=quarterly&key=acme", ""},
	{"invalid period", "GET", "/v1/usage?policy=prepaid&period=soon", ""},
	{"erase", "POST", "/v1/erase", `{"policy":"prepaid","key":"acme"}`},
	{"erase again", "POST", "/v1/erase", `{"policy":"prepaid","key":"acme"}`},
	{"small model", "POST", "/v1/check", `{"policy":"llm","key":"k","attributes":{"model":"small"},"costs":{"input_tokens":100},"receipt":true}`},
	{"anthropic usage", "POST", "/v1/settle",
		`{"receipt":"RECEIPT","model":"large-2","usage":{"input_tokens":50,"cache_read_input_tokens":9000,"output_tokens":200}}`},
	{"long input", "POST", "/v1/check", `{"policy":"llm","key":"k","attributes":{"model":"large-2"},"costs":{"input_tokens":300000},"receipt":true}`},
	{"openai usage", "POST", "/v1/settle",
		`{"receipt":"RECEIPT","usage":{"prompt_tokens":250000,"completion_tokens":10},"costs":{"seconds":3},"skip_unpriced":true}`},
	{"usage of money", "GET", "/v1/usage?policy=llm", ""},
	{"one-line limit", "POST", "/v1/admit", oneLineAdmission},
	{"admit batch", "POST", "/v1/admit/batch", `{"admissions":[` + oneLineAdmission + `,{}]}`},
	{"one-line denial", "POST", "/v1/admit", oneLineAdmission},
	{"policies", "GET", "/v1/policies", ""},
}

const oneLineAdmission = `{"rate":"2/h","name":"login","request":{` + loginRequest + `}}`

var billingCommands = []string{
	"adjust c --policy prepaid --cost 120 --id import-1",
	"adjust k --policy llm --amounts usd=-0.50",
	"usage c --policy prepaid",
	"erase c --policy prepaid",
}

func TestBilling(t *testing.T) {
	t.Parallel()
	f := facts{}
	url := serve(t, "testdata/billing.yaml", t.TempDir()).url
	f.addAnswers(t, url, billingRequests, billingCommands)
	f.addColumns(t, url+"/v1/usage?policy=llm&format=csv")
	f.compare(t, "billing.txt")
}

// addColumns adds the columns of a CSV list. Spreadsheets and scripts can depend on their order.
func (f facts) addColumns(t *testing.T, url string) {
	_, csv := request(t, "GET", url, "")
	header, _, _ := strings.Cut(csv, "\n")
	for i, column := range strings.Split(strings.TrimSpace(header), ",") {
		f.addf("csv: column %d is %s", i+1, column)
	}
}
