package httpsyntax

import (
	"net/url"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestSplitURL(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][3]string{
		"HTTPS://u:p@example.com:1/a%zz?b=/c#d": {"example.com:1", "/a%zz", "b=/c"},
		"http://example.com?a":                  {"example.com", "", "a"},
		`http://example.com\a`:                  {"example.com", `\a`, ""},
		"/a?next=http://example.com/":           {},
		"a?next=http://example.com/":            {},
		"://example.com/":                       {},
	} {
		if host, path, query, ok := SplitURL(text); [3]string{host, path, query} != want || ok != (want[0] != "") {
			t.Errorf("%s: %q %q %q %t", text, host, path, query, ok)
		}
	}
}

// A key must not change for a query that net/url accepts.
func TestParametersAgreeWithNetURL(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		query := rapid.StringMatching(`(a|a=|&a=|&|=|\+|%|%61|%2|b|%\+1){0,8}`).Draw(t, "query")
		got := AppendParameters(nil, query, "a")
		if want, err := url.ParseQuery(query); err == nil && !slices.Equal(got, want["a"]) {
			t.Fatalf("got %q, want %q", got, want["a"])
		}
	})
}

func TestNormalCredentials(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"Bearer aB": "Bearer aB", "bEARER\t aB c": "Bearer aB c", "token aB": "Token aB", "aB": "aB", "a_B c": "a_B c", "": "",
		"basic YTo-Pg": "Basic YTo+Pg==", "Basic YWI": "Basic YWI", "Basic !": "Basic !",
	} {
		if got := NormalCredentials(value); got != want || NormalCredentials(got) != got {
			t.Errorf("%q: %q, want %q", value, got, want)
		}
	}
}
