package policy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

func withOneLimit(p Policy) Policy {
	p.Name = "p"
	p.Limits = []limiter.Limit{perMinute("", 10)}
	return p
}

func headerValue(value string) Match { return Match{Header: []Field{{"A", value}}} }

func TestConditionsThatCannotWorkAreRefused(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		match Match
		want  string
	}{
		{Match{Path: "/users/:id"}, `write "/users/{id}"`},
		{Match{Paths: []string{"/a", "/<int:a>/[b]"}}, `write "/{a}/{b}"`},
		{Match{Path: "/users/[0-9]+"}, "use path_regex"},
		{Match{Path: "/api/.*"}, "use path_regex"},
		{Match{Path: "/login,/signup"}, "as a list"},
		{Match{Method: []string{"*"}}, "leave method out"},
		{Match{Method: []string{"GET|POST"}}, "each method by itself"},
		{Match{Host: ".example.com"}, "*.example.com"},
		{Match{Host: "bücher.example"}, "xn--"},
		{Match{PathRegex: "^api/"}, "write ^/"},
		{Match{PathRegex: "^/caf%c3%a9$"}, "decoded path"},
		{Match{HeaderRegex: []RegexField{{"A", "/bot/i"}}}, "slashes around it"},
	} {
		for _, p := range []Policy{{Match: c.match}, {Exempt: []Exemption{{Match: c.match}}}} {
			if _, err := NewSet(withOneLimit(p)); !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%+v: %v, want %q", p, err, c.want)
			}
		}
	}

	for want, p := range map[string]Policy{
		"{name: A, regex: 'bot'}":            {Match: headerValue("*bot*")},
		`regex: '^curl/7\.1'`:                {Match: headerValue("curl/7.1*")},
		"write regex instead":                {Match: headerValue("^a$")},
		"leave value out":                    {Match: headerValue("*")},
		"match.attribute[3]: never matches":  {Match: Match{Attribute: []Field{{"a", "1"}, {"b", "2"}, {"a", ""}, {"a", "3"}}}},
		"key[0]: sources after ip are never": {Key: []string{"ip | header:X-Api-Key"}},
		"use cost.default":                   {Cost: Cost{ByMethod: []MethodCost{{"ANY", 2}}}},
	} {
		if _, err := NewSet(withOneLimit(p)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: %v, want %q", p, err, want)
		}
	}
}

func TestConditionsThatMayWorkAreAccepted(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		policy  Policy
		warning string
	}{
		{Policy{Match: Match{Method: []string{"PSOT"}}}, `did you mean "POST"?`},
		{Policy{Match: Match{Query: []Field{{"select", "*"}}}}, "leave value out"},
		{Policy{Exempt: []Exemption{{Match: headerValue("k7#qTz*")}}}, "write regex instead"},
		{Policy{Match: Match{PathRegex: "^/a%2Fb/g", HeaderRegex: []RegexField{{"Referer", "/docs/"}}}}, ""},
		{Policy{Match: Match{PathRegex: "^/users/:id$"}}, ""},
		{Policy{Match: headerValue("*/*")}, ""},
		{Policy{Match: headerValue("Mozilla/5.0 (X11; Linux)")}, ""},
		{Policy{Match: Match{Header: []Field{{"If-None-Match", "*"}}}}, ""},
		{Policy{Match: Match{Path: "/v1/items:batch/$metadata/*.css", Method: []string{"PROPFIND"}}}, ""},
	} {
		p := withOneLimit(c.policy)
		if err := p.Validate(); err != nil {
			t.Errorf("%+v: %v", c.policy, err)
			continue
		}
		got := p.Warnings(AddressBits{})
		if (c.warning == "") != (len(got) == 0) || !strings.Contains(fmt.Sprint(got), c.warning) {
			t.Errorf("%+v: got the warnings %v, want %q", c.policy, got, c.warning)
		}
	}
}
