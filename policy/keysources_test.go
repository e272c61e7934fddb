package policy

import (
	"errors"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/limiter"
)

// fullRequest is a request with a token, a body and a raw query.
type fullRequest struct {
	request
	claims     fields
	unverified bool
	tokenErr   error
	body       several
	rawQuery   string
}

func (r fullRequest) Claim(name string) (string, bool, error) {
	return r.claims[name], !r.unverified, r.tokenErr
}
func (r fullRequest) BodyField(name string) []string { return r.body[name] }
func (r fullRequest) RawQuery() string               { return r.rawQuery }

func authorized(value string) request { return request{header: fields{"Authorization": value}} }

func TestKeySources(t *testing.T) {
	t.Parallel()
	client := request{ip: "203.0.113.9"}
	preflight := request{method: "OPTIONS", ip: "203.0.113.9", header: fields{"Access-Control-Request-Method": "PUT"}}
	const preflights = "method=preflight&ip=203.0.113.9/32"
	expired := errors.New("has expired")
	for _, c := range []struct {
		key  string
		r    Attributes
		want string
	}{
		{"header:Authorization", authorized("bEARER \t aB"), "header:authorization=Bearer aB"},
		{"header:Authorization", authorized("aB"), "header:authorization=aB"},
		{"header:Authorization", authorized("basic YTpiYw"), "header:authorization=Basic YTpiYw=="},
		{"header:Authorization", authorized("Basic YTpiYx=="), "header:authorization=Basic YTpiYw=="},
		{"header:X-Key", request{header: fields{"X-Key": "bearer k"}}, "header:x-key=bearer k"},
		{"cookie:c", request{header: fields{"Cookie": `x=1; c=a\ü`}}, `cookie:c=a\ü`},
		{"cookie:c", request{header: fields{"Cookie": `c="a"`}, repeats: several{"Cookie": {`c=b\`}}, cookie: fields{"c": "a"}}, "cookie:c"},
		{"cookie:c", request{header: fields{"Cookie": "c=a"}, cookie: fields{"c": "b"}}, "cookie:c=b"},
		{"cookie:c", request{header: fields{"Cookie": "c=%61b%2f%20"}}, "cookie:c=ab%252F%2520"},
		{"query:k", fullRequest{rawQuery: "%6B=a;b%zz"}, "query:k=a;b%25zz"},
		{"lower(attr:user)", request{attrs: fields{"user": "ÄnA\xff"}}, "attr:user=äna%FF"},
		{"trim(lower(attr:user))", request{attrs: fields{"user": "\x00 \u00a0Ana B\t\r\n\u2003\ufeff"}}, "attr:user=ana b"},
		{"lower(trim(body:user))", fullRequest{body: several{"user": {" Ana", "ana "}}}, "body:user=ana"},
		{"trim(attr:user) | ip", request{ip: "203.0.113.9", attrs: fields{"user": "  "}}, "ip=203.0.113.9/32"},
		{"ip/24", request{ip: "64:ff9b::203.0.113.9"}, "ip=203.0.113.0/24"},
		{"ip/24", client, "ip=203.0.113.0/24"},
		{"ip/48", client, "ip=203.0.113.9/32"},
		{"ip/24/48", request{ip: "2001:db8:1:2::1"}, "ip=2001:db8:1::/48"},
		{"ip/24", request{}, "ip=unknown"},
		{"lower(body:user)", fullRequest{body: several{"user": {"Ana", "ana"}}}, "body:user=ana"},
		{"body:user", fullRequest{body: several{"user": {"ana", "bo"}}}, "body:user"},
		{"jwt:sub", fullRequest{claims: fields{"sub": "ana"}}, "jwt:sub=ana"},
		{"jwt:sub", client, "ip=203.0.113.9/32"},
		{"jwt:sub", fullRequest{claims: fields{"sub": "ana"}, tokenErr: expired}, "token: has expired"},
		{"jwt:sub | header:X-Key", fullRequest{tokenErr: expired}, "token: has expired"},
		{"jwt:sub | ip", fullRequest{request: client, claims: fields{"sub": "ana"}, tokenErr: expired}, "ip=203.0.113.9/32"},
		{"jwt:sub", fullRequest{request: client, tokenErr: ErrCannotVerify}, "ip=203.0.113.9/32"},
		{"header:X-Key", preflight, preflights},
		{"header:X-Key | global", preflight, preflights},
		{"header:X-Key | ip", preflight, preflights},
		{"ip", preflight, "ip=203.0.113.9/32"},
		{"global", preflight, "global"},
		{"header:X-Key", request{method: "OPTIONS"}, "header:x-key"},
	} {
		if got := outcome(t, Policy{Key: []string{c.key}}, c.r); got != c.want {
			t.Errorf("%s of %+v: %q, want %q", c.key, c.r, got, c.want)
		}
	}
	if got := outcome(t, Policy{Key: []string{"jwt:sub"}, Shadow: true}, fullRequest{request: client, tokenErr: expired}); got != "ip=203.0.113.9/32" {
		t.Errorf("a bad token in shadow: %q", got)
	}
	s := mustSet(t, Policy{Name: "p", Limits: []limiter.Limit{perMinute("", 1)}})
	for given, want := range (fields{"header:x-key": preflights, "header:x-key=k": "header:x-key=k", "user": "user"}) {
		if got := apply(t, s, preflight, MatchOptions{DefaultKey: given}).Key; got != want {
			t.Errorf("a preflight with the default key %q: %q, want %q", given, got, want)
		}
	}
}

func TestDifferentValuesMakeDifferentKeys(t *testing.T) {
	t.Parallel()
	s := mustSet(t, Policy{Name: "p", Key: []string{"cookie:c | query:q | lower(attr:a)"}, Limits: []limiter.Limit{perMinute("", 1)}})
	value := rapid.Map(rapid.SliceOfN(rapid.SampledFrom([]string{"a", "%", "=", `\`, ",", "ü", "\xff", "\xfe", "\uFFFD", "\x00", "&"}), 1, 3),
		func(s []string) string { return strings.Join(s, "") })
	rapid.Check(t, func(t *rapid.T) {
		values := rapid.SliceOfNDistinct(value, 2, 2, rapid.ID).Draw(t, "values")
		var keys []string
		for _, v := range values {
			for _, r := range []fullRequest{
				{request: request{header: fields{"Cookie": "c=" + v}}}, {rawQuery: "q=" + url.QueryEscape(v)}, {request: request{attrs: fields{"a": v}}},
			} {
				found, err := s.Match(nil, r, MatchOptions{})
				if err != nil || slices.Contains(keys, found[0].Key) {
					t.Fatalf("%v (%v) beside %q", found, err, keys)
				}
				keys = append(keys, found[0].Key)
			}
		}
	})
}

func TestOverridesFindEquivalentKeys(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		key      string
		override Override
		blocked  Attributes
	}{
		{"header:Authorization", Override{Key: "Bearer k"}, authorized("bearer k")},
		{"header:Authorization", Override{Key: "bearer k"}, authorized("Bearer k")},
		{"header:Authorization", Override{Key: "header:Authorization=BEARER k%26"}, authorized("bearer k&")},
		{"header:Authorization", Override{KeyPrefix: "bearer test_"}, authorized("BEARER test_1")},
		{"header:X-Key", Override{Key: "jwt:abc"}, request{header: fields{"X-Key": "jwt:abc"}}},
		{"lower(attr:user)", Override{Key: "Ana"}, request{attrs: fields{"user": "ANA"}}},
		{"trim(lower(attr:user))", Override{Key: "Ana "}, request{attrs: fields{"user": " ANA"}}},
		{"ip", Override{Key: "64:ff9b::203.0.113.9"}, request{ip: "203.0.113.9"}},
		{"ip", Override{CIDR: "203.0.113.0/24"}, request{ip: "64:ff9b::203.0.113.9"}},
		{"ip", Override{CIDR: "64:ff9b::203.0.113.0/120"}, request{ip: "64:ff9b::203.0.113.9"}},
		{"ip/24", Override{Key: "203.0.113.9"}, request{ip: "203.0.113.200"}},
		{"host", Override{Key: "Example.com:80"}, request{host: "example.com"}},
		{"method", Override{Key: "HEAD"}, request{method: "HEAD"}},
		{"jwt:sub", Override{Key: "ana"}, fullRequest{claims: fields{"sub": "ana"}}},
		{"jwt:sub", Override{Key: "jwt:sub=ana"}, fullRequest{claims: fields{"sub": "ana"}}},
		{"header:Authorization | ip", Override{Key: "Bearer k"}, request{header: fields{"Authorization": "bearer k"}, repeats: several{"Authorization": {"x"}}}},
		{"query:k", Override{Key: "bad"}, fullRequest{rawQuery: "k=&k=bad"}},
		{"cookie:c", Override{Key: "abc"}, request{header: fields{"Cookie": "c=%61bc"}}},
		{"header:X-Key | ip", Override{Key: "ip=10.0.0.1"}, request{method: "OPTIONS", ip: "10.0.0.1", header: fields{"Access-Control-Request-Method": "PUT"}}},
		{"header:X-Key", Override{CIDR: "10.0.0.0/8"}, request{ip: "10.1.2.3"}},
	} {
		c.override.Blocked = true
		p := Policy{Name: "p", Key: []string{c.key}, Limits: []limiter.Limit{perMinute("", 1)}, Overrides: []Override{c.override}}
		s := mustSet(t, p)
		if found, err := s.Match(nil, c.blocked, MatchOptions{}); err != nil || !found[0].Blocked {
			t.Errorf("%+v does not block %+v (%v)", c.override, c.blocked, err)
		}
		if apply(t, s, request{method: "GET", ip: "192.0.2.1"}, MatchOptions{}).Blocked {
			t.Errorf("%+v blocks another request", c.override)
		}
		if w := s.OverrideWarnings("p", &c.override, AddressBits{32, 64}); w != nil {
			t.Errorf("%+v: %v", c.override, w)
		}
	}
}

// A file may list several spellings, and an override may be stored under any one.
func TestOverridesOfFormerSpellings(t *testing.T) {
	t.Parallel()
	s := mustSet(t, Policy{
		Name: "p", Key: []string{"header:Authorization"}, Limits: []limiter.Limit{perMinute("", 1)},
		Overrides: []Override{{Key: "bearer k", Blocked: true}, {Key: "Bearer k", Unlimited: true}},
	})
	if !apply(t, s, authorized("bearer k"), MatchOptions{}).Blocked || !apply(t, s, authorized("Bearer k"), MatchOptions{}).Unlimited {
		t.Error("a spelling has lost its override")
	}
	block, _ := s.CompileOverride("p", &Override{Blocked: true})
	stored := MatchOptions{Override: func(_, key string) *CompiledOverride {
		return map[string]*CompiledOverride{"header:authorization=bearer old": block}[key]
	}}
	if !apply(t, s, authorized("bearer old"), stored).Blocked {
		t.Error("a stored block is not found")
	}
}

func TestOverridesByNetwork(t *testing.T) {
	t.Parallel()
	s := mustSet(t, Policy{
		Name: "p", Key: []string{"header:X-Key | ip"}, Limits: []limiter.Limit{perMinute("", 1)},
		Overrides: []Override{
			{CIDR: "10.0.0.0/8", Blocked: true}, {CIDR: "10.1.0.0/16", Unlimited: true}, {CIDR: "2001:db8::/32", Blocked: true},
			{Key: "partner", Unlimited: true},
		},
	})
	block, _ := s.CompileOverride("p", &Override{Blocked: true})
	live := MatchOptions{NetworkOverride: func(_ string, client netip.Addr) *CompiledOverride {
		return map[string]*CompiledOverride{"10.1.0.9": block}[client.String()]
	}}
	for _, c := range []struct{ ip, key, want string }{
		{"10.2.0.1", "", "overrides[0]"}, {"10.1.0.1", "k", "overrides[1]"}, {"2001:db8::1", "", "overrides[2]"},
		{"10.1.0.9", "partner", "overrides[3]"}, {"10.1.0.9", "", "override"}, {"11.0.0.1", "10.2.0.1", ""}, {"", "", ""},
	} {
		if got := s.Explain(request{ip: c.ip, header: fields{"X-Key": c.key}}, live)[0].Rule; got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
	for key, want := range map[string]bool{"ip=10.2.0.1/32": true, "10.2.0.1": true, "header:x-key=10.2.0.1": false} {
		if found, err := s.Apply(nil, &Request{Policy: "p", Key: key}, live); err != nil || found[0].Blocked != want {
			t.Errorf("the key %s: %+v (%v)", key, found, err)
		}
	}
}

func TestCountFromARequest(t *testing.T) {
	t.Parallel()
	s := mustSet(t, Policy{
		Name: "p", Key: []string{"attr:user"}, Limits: []limiter.Limit{perMinute("other", 7), perMinute("plan", 10)},
		Counts: []CountFrom{{Limit: "plan", From: "attr:n | jwt:n", Max: 1000}},
		Tiers:  Tiers{By: "jwt:plan", Sets: []TierSet{{Name: "pro", Limits: []limiter.Limit{perMinute("plan", 50)}}}},
		Overrides: []Override{
			{Key: "fixed", Limits: []limiter.Limit{perMinute("plan", 3)}}, {Key: "partly", Limits: []limiter.Limit{perMinute("other", 3)}},
		},
	})
	with := func(attrs fields) fullRequest { return fullRequest{request: request{attrs: attrs}} }
	for _, c := range []struct {
		r    fullRequest
		want int64
	}{
		{with(fields{"n": "500"}), 500},
		{with(nil), 10},
		{with(fields{"n": "0"}), 0},
		{with(fields{"n": "1001"}), 1000},
		{with(fields{"n": strings.Repeat("9", 30)}), 1000},
		{with(fields{"n": "500", "user": "fixed"}), 3},
		{with(fields{"n": "500", "user": "partly"}), 500},
		{fullRequest{claims: fields{"plan": "pro"}}, 50},
		{fullRequest{claims: fields{"plan": "pro", "n": "20"}}, 20},
		{fullRequest{claims: fields{"n": "500"}, unverified: true}, 10},
		{fullRequest{claims: fields{"n": "many"}}, 10},
	} {
		found, err := s.Match(nil, c.r, MatchOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if got := found[0].Plan.Charges(nil, 1)[1].Limit.Count; got != c.want || found[0].Plan.Policy().Limits[1].Count != c.want {
			t.Errorf("%+v: a count of %d, want %d", c.r, got, c.want)
		}
	}
	if _, err := s.Match(nil, with(fields{"n": "-1"}), MatchOptions{}); !errors.Is(err, ErrInput) || !strings.HasPrefix(err.Error(), "attributes.n: ") {
		t.Errorf("a negative count: %v", err)
	}
	if !s.Uses(KeyJWT) || s.Uses(KeyBody) {
		t.Error("Uses is wrong")
	}
}

func TestDotSegmentsChooseNoKey(t *testing.T) {
	t.Parallel()
	s := mustSet(t, Policy{
		Name: "p", Match: Match{Path: "/t/{id}/**"}, Key: []string{"path:id"}, Limits: []limiter.Limit{perMinute("", 1)},
		Overrides: []Override{{Key: "bad", Blocked: true}, {Key: "vip", Unlimited: true}},
	})
	for path, blocked := range map[string]bool{"/t/bad/%2e%2e/vip/f": true, "/t/vip/../bad/f": true, "/t/eve/../vip/f": false, "/t/vip%3Bx/f": false} {
		if a := apply(t, s, request{path: path}, MatchOptions{}); a.Blocked != blocked || a.Unlimited {
			t.Errorf("%s: %+v", path, a)
		}
	}
}

func TestShadowPolicyIgnoresABadCount(t *testing.T) {
	t.Parallel()
	p := Policy{Key: []string{"global"}, Shadow: true, Counts: []CountFrom{{From: "attr:n", Max: 10}}}
	if got := outcome(t, p, request{attrs: fields{"n": "x"}}); got != "global" {
		t.Error(got)
	}
}
