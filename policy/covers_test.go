package policy

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

func TestExemptionsOfEverything(t *testing.T) {
	t.Parallel()
	const all = "exempts whatever the policy matches, so its limits never deny: narrow it, or remove the policy"
	exempt := func(m Match) Exemption { return Exemption{Match: m} }
	for _, c := range []struct {
		match  Match
		exempt Exemption
		want   string
	}{
		{Match{}, exempt(Match{Path: "/**"}), all},
		{Match{Path: "/v1/**"}, exempt(Match{Path: "/**"}), all},
		{Match{Path: "/v1/{tenant}/x"}, exempt(Match{Path: "/v1/**"}), all},
		{Match{Path: "/v1/{tenant}/x"}, exempt(Match{Path: "/v1/*/x"}), all},
		{Match{Path: "/v1/x"}, exempt(Match{Path: "//v1/%78/"}), all},
		{Match{Path: "/v1/**"}, exempt(Match{Path: "/v1/*/**"}), ""},
		{Match{Path: "/v1/*"}, exempt(Match{Path: "/v1/x"}), ""},
		{Match{Path: "/v1"}, exempt(Match{Path: "/v1/x"}), ""},
		{Match{}, exempt(Match{Path: "/v1/**"}), ""},
		{Match{Path: "/**"}, exempt(Match{Path: "/"}), ""},

		{Match{Method: []string{"GET"}}, exempt(Match{Method: []string{"HEAD", "GET"}}), all},
		{Match{Method: []string{"GET", "POST"}}, exempt(Match{Method: []string{"GET"}}), ""},
		{Match{}, exempt(Match{Method: []string{"GET"}}), ""},
		{Match{Method: []string{"GET"}}, exempt(Match{Path: "/**", Method: []string{"POST"}}), ""},

		{Match{Host: "a.example.com"}, exempt(Match{Host: "A.example.com"}), all},
		{Match{Host: "a.example.com"}, exempt(Match{Host: "*.example.com"}), all},
		{Match{Host: "*.a.example.com"}, exempt(Match{Host: "*.example.com"}), all},
		{Match{Host: "*.example.com"}, exempt(Match{Host: "*.a.example.com"}), ""},
		{Match{Host: "*.example.com"}, exempt(Match{Host: "x.example.com"}), ""},
		{Match{Host: "example.com"}, exempt(Match{Host: "*.example.com"}), ""},
		{Match{}, exempt(Match{Host: "*.example.com"}), ""},

		{Match{}, Exemption{CIDR: "0.0.0.0/0"}, "exempts every client that has an IPv4 address: list specific networks"},
		{Match{}, Exemption{CIDR: "::/0"}, "exempts every client that has an IPv6 address: list specific networks"},
		{Match{Path: "/x"}, Exemption{CIDR: "0.0.0.0/0", Path: "/x/**"}, "exempts every client that has an IPv4 address: list specific networks"},
		{Match{}, Exemption{CIDR: "0.0.0.0/0", Path: "/x/**"}, ""},
		{Match{}, Exemption{CIDR: "0.0.0.0/1"}, ""},
		{Match{}, Exemption{CIDR: "10.0.0.0/8", Path: "/**"}, ""},

		// Of several values, all must match for an exemption, and one for a match.
		{Match{Header: []Field{{"X-A", "1"}}}, exempt(Match{Header: []Field{{"X-A", "1"}}}), ""},
		{Match{Header: []Field{{"X-A", "1"}}, Path: "/x"}, exempt(Match{Path: "/x"}), all},
	} {
		p := Policy{Name: "p", Match: c.match, Key: []string{"global"}, Limits: []limiter.Limit{perMinute("", 1)}, Exempt: []Exemption{c.exempt}}
		if err := p.Validate(); err != nil {
			t.Fatal(err)
		}
		want := ""
		if c.want != "" {
			want = "exempt[0]: " + c.want
		}
		var got []string
		for _, w := range p.Warnings(AddressBits{}) {
			got = append(got, w.Field+": "+w.Detail)
		}
		if strings.Join(got, "\n") != want {
			t.Errorf("%+v with %+v: %q, want %q", c.match, c.exempt, got, want)
		}
	}
}
