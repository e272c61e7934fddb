package accesslog_test

import (
	"strings"
	"testing"
)

const (
	atField       = `"timestamp":"` + at + `"`
	requestFields = `"ip":"192.0.2.1","method":"GET","url":"/a","status":200`
)

func TestNestedFields(t *testing.T) {
	cases := []logCase{
		{name: "express-winston", log: `{"level":"info","message":"HTTP GET /a","meta":{"req":{"ip":"192.0.2.1","url":"/a","method":"GET",` +
			`"headers":{"x-api-key":"k1"},"query":{"ip":"203.0.113.9"}},"res":{"statusCode":200,"headers":{"x-cache":"hit"}}},` + atField + `}`,
			want: plainRecord + ` X-Api-Key="k1"`},
		{name: "Monolog, in two objects", log: `{"message":"request","context":{"status":200,"user":{"id":7},"duration_ms":31},"level":200,` +
			`"datetime":"` + at + `","extra":{"url":"/a","ip":"192.0.2.1","http_method":"GET"}}`,
			want: plainRecord + ` 31ms attr:user="7"`},
		{name: "the time is nested too", log: `{"a":{"b":{` + atField + `,` + requestFields + `}}}`, want: plainRecord},
		{name: "JSON in a string, with the time outside", log: `{` + atField + `,"message":"` + strings.ReplaceAll(`{`+requestFields+`}`, `"`, `\"`) + `"}`,
			want: plainRecord},
		{name: "a nested line of text", log: `{"jsonPayload":{"message":"` + strings.ReplaceAll(plain, `"`, `\"`) + `"}}`, want: plainRecord},
		{name: "dotted keys in logfmt", log: "time=" + at + " meta.ip=192.0.2.1 meta.method=GET meta.path=/a meta.status=200", want: plainRecord},
		{name: "dotted columns", log: "time,message.ip,message.method,message.path,message.status\n" + at + ",192.0.2.1,GET,/a,200", want: plainRecord},
		{name: "the outer field wins", log: `{"job":{"start_time":1,"client_ip":"203.0.113.9"},` + atField + `,` + requestFields + `}`, want: plainRecord},
		{name: "a mapping wins", log: `{` + atField + `,"a":{"who":"192.0.2.1"},"meta":{"ip":"203.0.113.9"}}`, fields: "ip=a.who", want: at + " 192.0.2.1"},
		{name: "left out", log: `{` + atField + `,"meta":{` + requestFields + `}}`, fields: "ip=none", want: at + " GET /a 200"},
		{name: "other parties", log: `{` + atField + `,"path":"/a","upstream":{"ip":"10.0.0.2","status":502},"host":{"ip":"10.0.0.3"},` +
			`"meta":{"requestBody":{"ip":"203.0.113.9","user":"x"},"resp_headers":{"X-Id":"1"}}}`, want: at + " /a"},
		{name: "vague names beside a request", log: `{` + atField + `,"path":"/a","billing":{"address":"1 Main St","code":404},` +
			`"search":{"query":"shoes"},"note":{"message":"hello"}}`, want: at + " /a"},
		{name: "a shipper's own fields", log: `{"message":"` + strings.ReplaceAll(plain, `"`, `\"`) + `","host":{"ip":"10.0.0.3"},` +
			`"log":{"file":{"path":"/var/log/access.log"}}}`, want: plainRecord},
		{name: "an application's event", log: `{` + atField + `,"level":"info","message":"saved","context":{"path":"/tmp/a"}}`},
		{name: "a list of requests is not one", log: `{` + atField + `,"records":[{` + requestFields + `},{` + requestFields + `}]}`, want: "!jq"},
	}
	for object := range strings.FieldsSeq("message meta context data fields extra jsonPayload _source log myApp") {
		cases = append(cases, logCase{name: object, log: `{"level":"info",` + atField + `,"` + object + `":{` + requestFields + `}}`, want: plainRecord})
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) { c.check(t, mapped(t, strings.Fields(c.fields)...)) })
	}
}
