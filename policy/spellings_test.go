package policy

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

// outcome is the key of a request under p, or "-" if p does not match, "exempt", or the error.
func outcome(t *testing.T, p Policy, a Attributes) string {
	t.Helper()
	p.Name = "p"
	p.Limits = []limiter.Limit{perMinute("", 10)}
	s := mustSet(t, p)
	found, err := s.Match(nil, a, MatchOptions{})
	if matches := s.Explain(a, MatchOptions{})[0].NoMatch == ""; err == nil && matches != (len(found) == 1) {
		t.Errorf("%+v: Explain and Match disagree", a)
	}
	switch {
	case err != nil:
		return err.Error()
	case len(found) == 0:
		return "-"
	case found[0].Exempt:
		return "exempt"
	}
	return found[0].Key
}

func TestSpellingsOfAPath(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		match Match
		key   string
		want  fields // by path
	}{
		{Match{Path: "/login"}, "path", fields{
			"/Login": "path=/login", "/LOG%49N/": "path=/login", "/login%2f": "path=/login", `/login\`: "path=/login",
			"HTTPS://u@example.com:1/Login?a#b": "path=/login", "/logins": "-", "/http://x/login": "-"}},
		{Match{Path: "/login", CaseSensitive: true}, "path", fields{"/login/": "path=/login", "/Login": "-"}},
		{Match{Path: "/Ärger/{id}/**"}, "path", fields{"/%C3%A4RGER/aB/cD": "path=/Ärger/aB/cD"}},
		{Match{Path: "/ask/{id}"}, "path:id", fields{"/AS\u212A/aB": "path:id=aB", "/ask/..": "path:id=..", "/ask%2FaB": "path:id=aB", "/ask/a%2Fb": "path:id=a%252Fb"}},
		{Match{Path: "/t/{id}/**"}, "path:id", fields{
			"/t/eve/%2e%2e/acme/f": "path:id", "/t/eve/..;/acme": "path:id", "/t/eve/..%3B/acme": "path:id", "/t/n1%2F..%2Facme/f": "path:id",
			"/t/./acme/x/../f": "path:id=acme", "/t/acme/.git": "path:id=acme", "/t/a%3B1/f": "path:id=a;1", "/t/a;jsessionid=1": "path:id=a",
			"/t/a%2Fb/f": "path:id=a%252Fb"}},
		{Match{Path: "/u/{id}/x"}, "path:id", fields{`/u/a\b%2Fx`: `path:id=a\b`, `/u%2f\a/x`: `path:id=\a`, `/u\a%2Fb\x`: "path:id=a%252Fb", `/u\a%2Fx`: "path:id=a"}},
		{Match{Path: "/files/**"}, "global", fields{"/files/../x": "global", "/files/%2e%2e/x": "global", "/x/../files": "global", "/x/files": "-"}},
		{Match{Path: "/login*"}, "path", fields{"/LOGIN": "path=/login", "/Login.PHP": "path=/login.PHP", "/login/x": "-", "/logi": "-"}},
		{Match{Path: "/**/*.css"}, "path", fields{"/A/B.CSS": "path=/A/B.css", "/.css": "path=/.css", "/a.css/b": "-", "/css": "-"}},
		{Match{Path: "/a%2A*b*b"}, "path", fields{"/A*xBB": "path=/a*xbb", "/a*b": "-", "/axbb": "-"}},
		{Match{Paths: []string{"/a/{x}/{id}", "/b/{id}"}}, "path:id", fields{"/A/1/2": "path:id=2", "/B/2": "path:id=2", "/c/2": "-"}},
		{Match{PathRegex: `^/users/(?P<id>\w+)/posts$`}, "path", fields{"/USERS/aB/Posts/": "path=/users/aB/posts", "/users/a/b/posts": "-"}},
		{Match{PathRegex: `^/a/(?P<id>\d+)$|^/b/(?P<id>\d+)$`}, "path:id", fields{"/a/1": "path:id=1", "/b/2": "path:id=2"}},
		{Match{PathRegex: `^/api/`}, "global", fields{"/api/": "global", "/API/x": "global", "/apis": "-"}},
		{Match{Path: "/a/**", PathRegex: `x$`, CaseSensitive: true}, "path", fields{"/a/Bx": "path=/a/Bx", "/a/X": "-", "/b/x": "-"}},
	} {
		for path, want := range c.want {
			if got := outcome(t, Policy{Match: c.match, Key: []string{c.key}}, request{path: path}); got != want {
				t.Errorf("%+v, %s: %q, want %q", c.match, path, got, want)
			}
		}
	}
}

func TestListRegexAndNetworkConditions(t *testing.T) {
	t.Parallel()
	bot := Match{HeaderRegex: []RegexField{{"user-agent", "(?i)bot"}}}
	for _, c := range []struct {
		match   Match
		r       request
		matches bool
	}{
		{Match{Method: []string{"GET"}}, request{method: "head"}, true},
		{Match{Method: []string{"HEAD"}}, request{method: "GET"}, false},
		{Match{Hosts: []string{"a.example", "*.b.example"}}, request{host: "x.B.example:1"}, true},
		{Match{Hosts: []string{"a.example", "b.example"}}, request{host: "c.example"}, false},
		{Match{Host: "a.example", Query: []Field{{"q", "a b"}}}, request{path: "https://A.example/?q=a+b"}, true},
		{Match{Host: "a.example"}, request{host: "b.example", path: "https://a.example/"}, false},
		{Match{Host: "a.example"}, request{host: "a.example.:80:80"}, true},
		{Match{Query: []Field{{"q", "1"}}}, request{path: "/x?q=1#f"}, true},
		{Match{CIDRs: []string{"10.0.0.0/8", "2001:db8::/32"}}, request{ip: "::ffff:10.1.2.3"}, true},
		{Match{CIDRs: []string{"10.0.0.0/8"}}, request{ip: "11.0.0.0"}, false},
		{Match{CIDRs: []string{"0.0.0.0/0"}}, request{}, false},
		{bot, request{header: fields{"User-Agent": "GoodBot/1"}}, true},
		{bot, request{header: fields{"User-Agent": "curl"}, repeats: several{"User-Agent": {"bot"}}}, true},
		{bot, request{header: fields{"User-Agent": "curl"}}, false},
		{Match{QueryRegex: []RegexField{{"q", ".*"}}}, request{}, false},
		{Match{Header: []Field{{"Authorization", "bearer k"}}}, request{header: fields{"Authorization": "BEARER   k"}}, true},
		{Match{HeaderRegex: []RegexField{{"Authorization", "^Bearer test_"}}}, request{header: fields{"Authorization": "bearer test_1"}}, true},
	} {
		if got := outcome(t, Policy{Match: c.match, Key: []string{"global"}}, c.r); (got == "global") != c.matches {
			t.Errorf("%+v, %+v: %q", c.match, c.r, got)
		}
	}
}

func TestExemptionsStayStrict(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		match   Match
		exempt  request
		charged []request
	}{
		{Match{Path: "/healthz"}, request{path: "/healthz/"},
			[]request{{path: "/Healthz"}, {path: "http://h/healthz"}, {path: "/healthz%2F"}, {path: "/search/../healthz"}}},
		{Match{Path: "/a%2Fb"}, request{path: "/a%2fb"}, []request{{path: "/a/b"}}},
		{Match{Method: []string{"GET"}}, request{method: "GET"}, []request{{method: "HEAD"}, {method: "get"}}},
		{Match{Host: "h"}, request{host: "h"}, []request{{path: "http://h/"}, {host: "h:80:80"}}},
		{Match{Query: []Field{{"probe", ""}}}, request{query: fields{"probe": "1"}}, []request{{path: "/?probe=1"}}},
		{Match{Header: []Field{{"Authorization", "Bearer k"}}}, request{header: fields{"Authorization": "Bearer k"}},
			[]request{{header: fields{"Authorization": "bearer k"}}}},
		{Match{Paths: []string{"/a", "/**/*.css"}}, request{path: "/x/y.css"},
			[]request{{path: "/y.CSS"}, {path: "/login;.css"}, {path: "/login%3F.css"}, {path: "/login?.css"}}},
		{Match{PathRegex: `\.css$`}, request{path: "/y.css"}, []request{{path: "/y.CSS"}, {path: "/login;.css"}, {path: "/login%00.css"}}},
		{Match{CIDRs: []string{"10.0.0.0/8"}}, request{ip: "10.0.0.1"}, []request{{}}},
		{Match{HeaderRegex: []RegexField{{"A", "^ok$"}}}, request{header: fields{"A": "ok"}},
			[]request{{header: fields{"A": "ok"}, repeats: several{"A": {"no"}}}}},
	} {
		p := Policy{Key: []string{"global"}, Exempt: []Exemption{{Match: c.match}}}
		if got := outcome(t, p, c.exempt); got != "exempt" {
			t.Errorf("%+v does not exempt %+v", c.match, c.exempt)
		}
		for _, r := range c.charged {
			if got := outcome(t, p, r); got != "global" {
				t.Errorf("%+v, %+v: %s, want it charged", c.match, r, got)
			}
		}
	}
}

func TestHeadTakesTheKeyAndCostOfGet(t *testing.T) {
	t.Parallel()
	p := Policy{Name: "p", Key: []string{"method"}, Limits: []limiter.Limit{perMinute("", 10)}, Cost: Cost{ByMethod: []MethodCost{{"GET", 5}}}}
	if a := apply(t, mustSet(t, p), request{method: "HEAD"}, MatchOptions{}); a.Key != "method=GET" || a.FormerKey != "method=HEAD" || a.Cost != 5 {
		t.Errorf("%+v", a)
	}
	p.Cost.ByMethod = append(p.Cost.ByMethod, MethodCost{"HEAD", 2})
	if a := apply(t, mustSet(t, p), request{method: "HEAD"}, MatchOptions{}); a.Cost != 2 {
		t.Errorf("HEAD with a cost of its own: %d", a.Cost)
	}
}

func TestInvalidListsRegexesAndSources(t *testing.T) {
	t.Parallel()
	for want, p := range map[string]Policy{
		`match.path_regex: invalid regular expression: missing closing )`: {Match: Match{PathRegex: "(a"}},
		`RE2 has no lookaround`: {Match: Match{PathRegex: "(?!a)"}},
		`match.path_regex: must be a regular expression of 1 to 4096`:                                                {Match: Match{PathRegex: strings.Repeat("a", 5000)}},
		`match.header_regex[0].regex: invalid regular expression: missing argument to repetition operator; write .*`: {Match: Match{HeaderRegex: []RegexField{{"A", "*bot*"}}}},
		`match.paths[1]: must begin with /`:                                                                          {Match: Match{Paths: []string{"/a", ""}}},
		`exempt[0].paths: is an empty list`:                                                                          {Exempt: []Exemption{{Paths: []string{}, Method: []string{"GET"}}}},
		`exempt[0]: would exempt every request`:                                                                      {Exempt: []Exemption{{CaseSensitive: true}}},
		`match.cidrs[0]: must be a network: write`:                                                                   {Match: Match{CIDRs: []string{"10.0.0.1"}}},
		`key[0]: path:id needs a segment {id} in every`:                                                              {Match: Match{Paths: []string{"/a/{id}", "/b"}}, Key: []string{"path:id"}},
		`key[0]: write ip/24 for IPv4`:                                                                               {Key: []string{"ip/129"}},
		`key[0]: ip has one spelling already`:                                                                        {Key: []string{"lower(ip)"}},
		`key[0]: lower( needs one source`:                                                                            {Key: []string{"lower(query:a | query:b)"}},
		`overrides[1].cidr: duplicates overrides[0]`:                                                                 {Overrides: []Override{{CIDR: "10.0.0.0/8", Blocked: true}, {CIDR: "10.0.0.0/8", Blocked: true}}},
		`overrides[0]: give either cidr or a key`:                                                                    {Overrides: []Override{{CIDR: "10.0.0.0/8", Key: "k", Blocked: true}}},
		`limits[0].count_from: must be attr:NAME or jwt:CLAIM`:                                                       {Counts: []CountFrom{{From: "header:X-Limit", Max: 100}}},
		`limits[0].max_count: is required`:                                                                           {Counts: []CountFrom{{From: "attr:n"}}},
		`limits[0].max_count: must be at least the default`:                                                          {Counts: []CountFrom{{From: "attr:n", Max: 9}}},
		`limits[0].max_count: is too high`:                                                                           {Counts: []CountFrom{{From: "attr:n", Max: limiter.MaxCount + 1}}},
		`counts[0].limit: must name one`:                                                                             {Counts: []CountFrom{{Limit: "x", From: "attr:n", Max: 10}}},
	} {
		p.Name = "p"
		p.Limits = []limiter.Limit{perMinute("", 10)}
		if err := p.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
