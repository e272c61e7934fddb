package httpsyntax

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
)

const (
	jsonType      = "application/json"
	formType      = "application/x-www-form-urlencoded"
	multipartType = "multipart/form-data; boundary=B"
)

// parts joins parts, each with its headers, to a multipart body.
func parts(each ...string) string {
	return "--B\r\n" + strings.Join(each, "\r\n--B\r\n") + "\r\n--B--\r\n"
}

func part(parameters, value string) string {
	return "Content-Disposition: form-data; " + parameters + "\r\n\r\n" + value
}

// request has one Content-Type for each line of contentType.
func request(contentType, query, body string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.URL.RawQuery = query
	for line := range strings.SplitSeq(contentType, "\n") {
		if line != "" {
			r.Header.Add("Content-Type", line)
		}
	}
	return r
}

var cases = []struct {
	why, contentType, query, body, name string
	want                                string // values separated by |
}{
	{"JSON", jsonType, "", `{"x":{"user":"bob"},"user":"ana"}`, "user", "ana"},
	{"absent", jsonType, "", `{"x":1}`, "user", ""},
	{"escapes", jsonType, "", `{"\u0075ser":"\u0061na"}`, "user", "ana"},
	{"space and a byte order mark", jsonType + "; charset=UTF-8", "", "\uFEFF \n{ \"user\" : \"ana\" }", "user", "ana"},
	{"duplicates", jsonType, "", `{"user":"ana","user":"bob"}`, "user", "ana|bob"},
	{"a third value, for lower()", jsonType, "", `{"user":"ana","user":"ANA","user":"bob"}`, "user", "ana|ANA|bob"},
	{"equal duplicates", jsonType, "", `{"user":"ana","user":"ana"}`, "user", "ana"},
	{"letter case", jsonType, "", `{"user":"ana","USER":"bob"}`, "user", "ana|bob"},
	{"Unicode letter case", jsonType, "", `{"user":"ana","uſer":"bob"}`, "user", "ana|bob"},
	{"a list beside a string", jsonType, "", `{"user":"ana","user":["bob"]}`, "user", ""},
	{"null", jsonType, "user=ana", `{"user":null}`, "user", ""},
	{"a large integer", jsonType, "", `{"user":9007199254740993}`, "user", "9007199254740993"},
	{"a fraction", jsonType, "", `{"user":1.5}`, "user", "1.5"},
	{"another spelling of a number", jsonType, "", `{"user":70e-1}`, "user", "70e-1|7"},
	{"minus zero", jsonType, "", `{"user":-0}`, "user", "-0|0"},
	{"a boolean", jsonType, "", `{"user":true}`, "user", "true"},
	{"invalid UTF-8", jsonType, "", "{\"user\":\"a\xff\"}", "user", "a\uFFFD|a\xff"},
	{"a lone surrogate", jsonType, "", `{"user":"\ud800"}`, "user", "\uFFFD|\\ud800"},
	{"nested", jsonType, "", `{"a":{"b":{"c":"ana"}},"c":"bob"}`, "a.b.c", "ana"},
	{"nested and literal", jsonType, "", `{"a":{"b":"ana"},"a.b":"bob"}`, "a.b", "ana|bob"},
	{"nested twice", jsonType, "", `{"a":{"b":"ana"},"A":{"B":"bob"}}`, "a.b", "ana|bob"},
	{"trailing garbage", jsonType, "", `{"user":"ana"}]x`, "user", "ana"},
	{"a second object", jsonType, "", `{"user":"ana"} {"user":"bob"}`, "user", "ana|bob"},
	{"lenient JSON", jsonType, "", `{"user":"ana","x":NaN,"user":"bob"}`, "user", ""},
	{"truncated JSON", jsonType, "", `{"user":"ana"`, "user", ""},
	{"a comment", jsonType, "", `/*&user=ana&*/{"user":"bob"}`, "user", ""},
	{"a batch", jsonType, "user=ana", `[{"user":"bob"}]`, "user", ""},
	{"too deep", jsonType, "", `{"user":"ana","x":` + strings.Repeat("[", 20000), "user", ""},
	{"JSON without a type", "", "", `{"user":"ana"}`, "user", "ana"},
	{"JSON as text", "text/plain", "", `{"user":"ana"}`, "user", "ana"},
	{"JSON as a form", formType, "", `{"user":"ana"}`, "user", "ana"},
	{"JSON as multipart", multipartType, "", `{"user":"ana"}`, "user", "ana"},
	{"JSON with a URL", "application/vnd.api+json", "", `{"user":"ana","next":"/?a&user=bob"}`, "user", "ana"},
	{"both JSON and a form", formType, "", `{"user":"ana","x":"&user=bob&"}`, "user", "bob|ana"},
	{"two types", jsonType + "\n" + formType, "", `{"user":"ana","x":"&user=bob&"}`, "user", "bob|ana"},
	{"JSON and the query", jsonType, "user=bob", `{"user":"ana"}`, "user", "ana|bob"},
	{"UTF-7", jsonType + "; charset=utf-7", "", `{"user":"+AGE-na"}`, "user", ""},
	{"two charsets", jsonType + "; charset=utf-8; charset=utf-7", "", `{"user":"+AGE-na"}`, "user", ""},
	{"undeclared UTF-16", formType, "", "{\x00\"\x00&user=ana&", "user", ""},
	{"XML", "application/xml", "user=ana", `<a><user>bob</user><!--&user=ana&--></a>`, "user", ""},

	{"a form", formType, "", "x=1&%75ser=a+n%61", "user", "a na"},
	{"a form with raw text", formType, "", `x=<"é">&user=ana`, "user", "ana"},
	{"a form without a type", "", "", "user=ana", "user", "ana"},
	{"a form as JSON", jsonType, "", "user=ana", "user", "ana"},
	{"repeated", formType, "", "user=ana&User=bob", "user", "ana|bob"},
	{"empty, then set", formType, "", "user&user=bob", "user", "|bob"},
	{"a semicolon", formType, "", "user=ana&x=1;user=bob", "user", "ana|bob"},
	{"an invalid escape", formType, "", "user=%zz%6&user=bob", "user", "%zz%6|bob"},
	{"bytes", formType, "", "user=%ff", "user", "\xff|%ff"},
	{"a valid and an invalid escape", formType, "", "user=%41%zz", "user", "A%zz|%41%zz"},
	{"text after a bracket", formType, "", "[user]x=ana", "user", "ana"},
	{"brackets", formType, "", "user%5Bname%5D=ana", "user.name", "ana"},
	{"a list in brackets", formType, "", "user=ana&user[]=bob", "user", ""},
	{"Latin-1 that is ASCII", formType + "; charset=ISO-8859-1", "", "user=ana", "user", "ana"},
	{"Latin-1", formType + "; charset=ISO-8859-1", "", "user=%e9", "user", ""},
	{"a form and the query", formType, "user=bob", "user=ana", "user", "ana|bob"},
	{"the query alone", formType, "user=ana", "", "user", "ana"},

	{"multipart", multipartType, "", parts(part(`name="file"; filename*=utf-8''a`, "&user=bob&"), part(`name="user"`, "ana")), "user", "ana"},
	{"repeated parts", multipartType, "", parts(part("name=user", "ana"), part("name=user; filename=x", "bob")), "user", "ana|bob"},
	{"an extended name", multipartType, "", parts(part("name=user", "ana"), part("name=user; name*=utf-8''x", "bob")), "user", ""},
	{"two names", multipartType, "", parts(part("name=user", "ana"), part("name=x; name=user", "bob")), "user", ""},
	{"quoted-printable", multipartType, "", parts("Content-Transfer-Encoding: quoted-printable\r\n" + part("name=user", "=61na")), "user", ""},
	{"a part's charset", multipartType, "", parts("Content-Type: text/plain; charset=utf-16\r\n" + part("name=user", "ana")), "user", ""},
	{"a delimiter within a line", multipartType, "", "a" + parts(part("name=user", "bob"), part("name=user", "ana")), "user", ""},
	{"a backslash in a name", multipartType, "", parts(part(`name="us\er"`, "bob"), part("name=user", "ana")), "user", "bob|ana"},
	{"truncated multipart", multipartType, "", "--B\r\n" + part("name=user", "ana"), "user", ""},
	{"JSON as the preamble", multipartType, "", `{"user":"bob"}` + "\r\n" + parts(part("name=user", "ana")), "user", "ana|bob"},
}

func TestValues(t *testing.T) {
	t.Parallel()
	for _, tt := range cases {
		got := ReadBodyField(request(tt.contentType, tt.query, tt.body), []byte(tt.body), tt.name).Values
		if strings.Join(got, "|") != tt.want {
			t.Errorf("%s: got %q, want %q", tt.why, got, tt.want)
		}
	}
}

func TestFormThatWasParsedEarlier(t *testing.T) {
	t.Parallel()
	r := request(formType, "", "")
	r.PostForm = url.Values{"user": {"ana"}}
	if got := ReadBodyField(r, nil, "user").Values; !slices.Equal(got, []string{"ana"}) {
		t.Errorf("got %q", got)
	}
}

// If there is a single value, Go's own parsers find that one or none.
func FuzzAgreesWithGo(f *testing.F) {
	for _, tt := range cases {
		f.Add(tt.contentType, tt.query, tt.body)
	}
	f.Fuzz(func(t *testing.T, contentType, query, body string) {
		r := request(contentType, query, body)
		got := ReadBodyField(r, []byte(body), "user").Values
		if len(got) != 1 {
			return
		}
		var decoded struct{ User string }
		_ = json.NewDecoder(bytes.NewReader([]byte(body))).Decode(&decoded)
		for _, seen := range []string{decoded.User, r.FormValue("user"), r.PostFormValue("user")} {
			if seen != "" && seen != got[0] {
				t.Fatalf("the limiter sees %q, the application %q", got[0], seen)
			}
		}
	})
}
