package denial

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func compile(body, contentType string, headers ...Header) (r *Response, faults []string) {
	r = Compile(body, contentType, headers, func(field, format string, args ...any) {
		faults = append(faults, field+": "+fmt.Sprintf(format, args...))
	})
	return r, faults
}

func TestBody(t *testing.T) {
	t.Parallel()
	const text, html = "text/plain; charset=utf-8", "text/html; charset=utf-8"
	v := &Values{RetryAfter: "7", Limit: "20", Remaining: "0", Status: "429", Policy: "api", Method: "GET", Path: `//a b/"<é>%2F%`}
	const path = "/a%20b/%22%3C%C3%A9%3E%2F%25"
	for _, c := range []struct{ body, configured, want, contentType string }{
		{"Wait {{retry_after}} s.\n", "", "Wait 7 s.\n", text},
		{"{{ policy }}: {{remaining}}/{{limit}} {{status}} {{method}} [{{reset}}]", "", "api: 0/20 429 GET []", text},
		{"[429] wait", "", "[429] wait", text},
		{`{{"{{"}}limit}} is {{{limit}}}`, "", "{{limit}} is {20}", text},
		{`{"a":{"in":{{retry_after}}}}`, "", `{"a":{"in":7}}`, "application/json"},
		{` [{{reset}}, "{{reset}}", {{policy}}]`, "", ` [null, "", "api"]`, "application/json"},
		{`{"a\"":"\\{{path}}","b\\":{{path}}}`, "application/vnd.api+json", `{"a\"":"\\` + path + `","b\\":"` + path + `"}`, "application/vnd.api+json"},
		{"{not JSON} {{limit}}", "text/plain", "{not JSON} 20", "text/plain"},
		{"<a href={{path}}>zurück</a>", "", "<a href=" + path + ">zurück</a>", html},
		{`<?xml version="1.0"?><e>{{limit}}</e>`, "", `<?xml version="1.0"?><e>20</e>`, "application/xml"},
		{"", "application/json", "", "application/json"},
		{"", "", "", ""},
	} {
		r, faults := compile(c.body, c.configured)
		if faults != nil {
			t.Errorf("%q: %q", c.body, faults)
			continue
		}
		if got, ok := r.Body(v); got != c.want || ok != (c.body != "") || r.ContentType() != c.contentType {
			t.Errorf("%q: got %q, %t of type %q, want %q of type %q", c.body, got, ok, r.ContentType(), c.want, c.contentType)
		}
	}
}

func TestHeaders(t *testing.T) {
	t.Parallel()
	r, faults := compile("", "", Header{"A", " {{limit}} a minute "}, Header{"B", "in {{retry_after}} s"}, Header{"C", "{{path}}"})
	got := maps.Collect(r.Headers(&Values{Limit: "20", Path: "/a\r\nSet-Cookie: b=c; d"}))
	if want := map[string]string{"A": "20 a minute", "C": "/a%0D%0ASet-Cookie:%20b%3Dc%3B%20d"}; faults != nil || !maps.Equal(got, want) {
		t.Errorf("got %q, %q, want %q", got, faults, want)
	}
}

func TestCompileRejects(t *testing.T) {
	t.Parallel()
	one := func(name, value string) []Header { return []Header{{name, value}} }
	for _, c := range []struct {
		body, contentType string
		headers           []Header
		want              string
	}{
		{body: "{{retry-after}}", want: `body: unknown placeholder "{{retry-after}}": use one of {{retry_after}}, `},
		{body: "{{key}}", want: "body: unknown placeholder"},
		{body: "in {{limit} s", want: `body: "{{limit} s" has no closing }}`},
		{body: `{"error": slow}`, want: "body: invalid JSON"},
		{body: "Slow down", contentType: "application/json", want: "body: invalid JSON"},
		{body: `{"ms": {{retry_after}}000}`, want: "body: invalid JSON"},
		{body: `{"a": "\{{path}}"}`, want: "body: invalid JSON"},
		{body: `{"a": "\u00{{limit}}"}`, want: "body: invalid JSON"},
		{body: "a\x1b[2J", want: "body: remove the control character U+001B"},
		{body: "a\xff", want: "body: must be UTF-8"},
		{body: strings.Repeat("a", maxBodyBytes+1), want: "body: must be at most 16384 bytes"},
		{body: strings.Repeat("{{path}}", 64), want: "body: can take 16512 bytes"},
		{body: "a", contentType: "json", want: "content_type: must be a media type"},
		{body: "a", contentType: "text/*", want: "content_type: must be a media type"},
		{body: "a", contentType: "text/plain\r\n", want: "content_type: must be a media type"},
		{body: "a", contentType: "text/" + strings.Repeat("a", 128), want: "content_type: must be at most 128 bytes"},
		{body: "a", contentType: "text/html; charset=UTF-7", want: "content_type: the body is sent as UTF-8"},
		{contentType: "text/html", want: "content_type: needs a body"},
		{headers: one("content-LENGTH", "1"), want: `headers[0].name: "content-LENGTH" cannot be set`},
		{headers: one("Content-Type", "text/html"), want: "use content_type"},
		{headers: one("Cache-Control", "public"), want: "no-store"},
		{headers: one("X-RateLimit-Status", "degraded"), want: "gateways read it"},
		{headers: one("Grpc-Status", "0"), want: "gRPC reserves it"},
		{headers: one("Access-Control-Allow-Origin", "*"), want: "http.cors_origins"},
		{headers: one("A", " "), want: "headers[0].value: is required"},
		{headers: one("A", "a\r\nB: c"), want: "headers[0].value: must be one line"},
		{headers: one("A", "{{nothing}}"), want: "headers[0].value: unknown placeholder"},
		{headers: one("A", strings.Repeat("a", maxHeaderBytes+1)), want: "headers[0].value: must be at most 2048 bytes"},
		{headers: one("A", strings.Repeat("{{path}}", 8)), want: "headers: can take 2069 bytes"},
		{headers: slices.Repeat(one("A", "b"), maxHeaders+1), want: "headers: must be at most 16"},
	} {
		if _, faults := compile(c.body, c.contentType, c.headers...); len(faults) != 1 || !strings.Contains(faults[0], c.want) {
			t.Errorf("got %q, want one error with %q", faults, c.want)
		}
	}
}

// Whatever a client sends stays one bounded value, in every context.
func TestValuesCannotEscape(t *testing.T) {
	t.Parallel()
	inJSON, _ := compile(`{"quoted":"{{path}}{{method}}","bare":{{path}}}`, "")
	inXML, _ := compile(`<e a='{{path}}{{method}}'>{{path}}</e>`, "application/xml")
	inHeader, _ := compile("", "", Header{"A", "{{path}}{{method}}"})
	safe := regexp.MustCompile(`^([-._~/:@A-Za-z0-9]|%[0-9A-Fa-f]{2})+$`)
	const alphabet = "\"'`\\<>&;,= \r\n\x00\xff%%%0aF/{}$"
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		sent := make([]byte, random.IntN(300))
		for i := range sent {
			sent[i] = alphabet[random.IntN(len(alphabet))]
		}
		v := &Values{Path: string(sent), Method: "M" + string(sent)}
		want := maps.Collect(inHeader.Headers(v))["A"]
		if !safe.MatchString(want) || len(want) > inHeader.headers[0].value.longest() {
			t.Fatalf("%q became %q", sent, want)
		}
		var got struct {
			Quoted string `xml:"a,attr"`
			Bare   string `xml:",chardata"`
		}
		for r, unmarshal := range map[*Response]func([]byte, any) error{inJSON: json.Unmarshal, inXML: xml.Unmarshal} {
			body, _ := r.Body(v)
			if err := unmarshal([]byte(body), &got); err != nil || got.Quoted != want || !strings.HasPrefix(want, got.Bare+"M") {
				t.Fatalf("%q became %s: %v", sent, body, err)
			}
		}
	}
}
