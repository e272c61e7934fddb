package httpsyntax

import (
	"slices"
	"testing"
)

func TestCookieReadings(t *testing.T) {
	t.Parallel()
	for header, want := range map[string][]string{
		"User=ana; users=ana":   nil,
		"a=b;\tuser = ana ;c=d": {"ana"},
		`user="ana"`:            {"ana"},
		`user=\141na`:           {`\141na`},
		"user=voilà":            {"voilà"}, // ends with the byte A0
		"user=ana; user=bo":     {"ana", "bo"},

		// Flask or Starlette reads these in another way.
		`user="\141na"`:            {`\141na`, ""},
		`user="\ana"`:              {`\ana`, ""},
		`user="ana;a"`:             {`"ana`, ""},
		`user="`:                   {`"`, ""},
		"user=decoy; \x1cuser=ana": {"decoy", "ana", ""},
	} {
		if got := AppendCookies(nil, header, "user"); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", header, got, want)
		}
	}
}

func TestCookieWithPythonWhiteSpaceIsAmbiguous(t *testing.T) {
	t.Parallel()
	for _, space := range []string{"\v", "\f", "\x1c", "\x1d", "\x1e", "\x1f", "\x85", "\xa0"} {
		for _, header := range []string{space + "user=ana", "user" + space + "=ana", "user=" + space + "ana", "user=ana" + space} {
			if got := AppendCookies(nil, header, "user"); len(got) != 2 || got[0] == got[1] {
				t.Errorf("%q: got %q, want two values that differ", header, got)
			}
		}
	}
}

func TestMarkUndecodable(t *testing.T) {
	t.Parallel()
	for query, marks := range map[string]string{
		"":                    "",
		"user=a+b%C3%A9&flag": "",
		"user=100%":           "", // the same whether it is decoded or not
		"user=ana%FF":         "&user=",
		"user=u53%41%ff":      "&user=",
		"user=u0%41%zz":       "&user=",
		"%61=%80&b=%41&c=%C3": "&%61=&c=",
	} {
		if got := MarkUndecodable(query); got != query+marks {
			t.Errorf("%q: got %q, want %q", query, got, query+marks)
		}
	}
}
