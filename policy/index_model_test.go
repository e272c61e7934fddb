package policy

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/textindex"
)

// withoutIndexes returns a set that tries every policy, exemption, path and host.
func withoutIndexes(policies []Policy) *Set {
	tryAll := func(n int) (x index) {
		for i := range n {
			x.always = append(x.always, int32(i))
		}
		return x
	}
	s := testkit.Value(NewSet(policies...))
	s.index = tryAll(len(s.rules))
	for _, r := range s.rules {
		r.exemptIndex = tryAll(len(r.exempt))
		r.unindexed = nil
		for _, e := range append(slices.Clone(r.exempt), exemption{r.match}, exemption{r.covers}) {
			if m := e.matcher; m != nil {
				m.path.DropIndex()
				m.hosts = textindex.List[*hostPattern]{Items: m.hosts.Items}
			}
		}
	}
	return s
}

// sampler draws conditions and requests from few values, so that many match.
type sampler struct{ *rand.Rand }

func (s sampler) one(choices ...string) string { return choices[s.IntN(len(choices))] }

// list returns nothing, a short list or a long one.
func (s sampler) list(choices ...string) (list []string) {
	for range []int{0, 0, 0, 1, 1, 2, 10}[s.IntN(7)] {
		list = append(list, s.one(choices...))
	}
	return list
}

func (s sampler) match() (m Match) {
	m.Paths = s.list("/", "/a", "/A/**", "/b/*", "/**/b", "/*/b/**", "/a/b/c/d/e", "/a/b/c/d/*", "/**/*.css", "/login", "/a.php", "/b*")
	m.Hosts = s.list("a.example.com", "B.example.com", "*.example.com", "*.a.example.com", "example.com")
	m.CIDRs = s.list("10.0.0.0/8", "10.1.0.0/16", "10.1.1.1/32", "192.0.2.0/24", "::/0", "2001:db8::/32")
	m.Method = slices.Compact(slices.Sorted(slices.Values(s.list("GET", "POST"))))
	m.CaseSensitive = s.IntN(4) == 0
	if s.IntN(4) == 0 {
		m.PathRegex = s.one(`^/a/$`, `^/(a|b)/\w+`, `/b$`, `\.css$`, `login`, `^/a(/.*)?$`, `^/[^/]+/b`)
	}
	conditions := s.IntN(4) - 1
	if s.IntN(3) == 0 { // an index looks at fields only where several entries agree on all else
		m = Match{}
		conditions = 1 + s.IntN(2)
	}
	for range conditions {
		switch s.IntN(4) {
		case 0:
			m.HeaderRegex = append(m.HeaderRegex, RegexField{s.one("X-A", "Authorization"), s.one("^1$", "2|x", "^Bearer x", "^bearer +x")})
		case 1:
			m.Query = append(m.Query, Field{"q", s.one("", "1", "2")})
		default:
			m.Header = append(m.Header, Field{s.one("X-A", "x-a", "Authorization"), s.one("", "1", "2", "x", "bearer  x")})
		}
	}
	return m
}

func (s sampler) policy(name string) Policy {
	p := Policy{Name: name, Match: s.match(), Key: []string{"ip", "path"}, Limits: []limiter.Limit{perMinute("", 1)}}
	switch s.IntN(8) {
	case 0:
		p.Key = []string{"path:x | ip"}
		p.Match.Paths = nil
		for range 1 + s.IntN(16) {
			p.Match.Paths = append(p.Match.Paths, s.one("/{x}", "/a/{x}", "/{x}/b", "/{x}/c/d", "/**/{x}/e", "/b/{x}/**"))
		}
	case 1:
		p.Key = []string{"ip"}
		p.Cooldown = Cooldown{For: time.Minute, Covers: new(s.match())}
	case 2, 3:
		for range s.IntN(30) {
			e := Exemption{Match: s.match(), CIDR: s.one("", "", "10.1.0.0/16")}
			if e.Paths == nil && e.Hosts == nil && e.Header == nil {
				e.CIDR = "192.0.2.0/24"
			}
			p.Exempt = append(p.Exempt, e)
		}
	}
	return p
}

// mounted is a request that has another path in its application.
type mounted struct {
	request
	app string
}

func (m mounted) Paths() httpsyntax.Paths { return httpsyntax.Paths{App: m.app} }

func (s sampler) request() Attributes {
	paths := []string{"/", "/a", "/A/", "/a/b", "/b/c", "/c/b", "/a/b/c/d/e", "/a/b/c/d/f", "/a;x", "/a/..;/b", "/a%2Fb", "/x/a.css",
		"/login.json", "/index.php/login", "/a.php/b", "/bb", "//b//c", "http://a.example.com/a?q=1", "/a?q=2"}
	value := func() string { return s.one("", "1", " 1", "2", "x", "X", "Bearer x", "bearer  x") }
	r := request{
		method: s.one("", "GET", "get", "HEAD", "POST"),
		host:   s.one("", "A.example.com:80", "b.example.com", "x.a.example.com", "example.com", ".example.com"),
		path:   s.one(paths...),
		ip:     s.one("", "10.1.1.1", "::ffff:10.1.1.2", "10.2.0.1", "192.0.2.1", "2001:db8::1", "fe80::1%eth0"),
		header: fields{"X-A": value(), "Authorization": value()},
		query:  fields{"q": s.one("", "1", "2")},
	}
	if s.IntN(4) == 0 {
		r.repeats = several{s.one("X-A", "q"): {value()}}
	}
	if s.IntN(4) == 0 {
		return mounted{r, s.one(paths...)}
	}
	return r
}

// outcomes describes what applies to a request, and which exemption is the first of each policy.
func outcomes(s *Set, r *Request) (all []string) {
	found, err := s.Apply(nil, r, MatchOptions{})
	for _, a := range found {
		all = append(all, fmt.Sprint(a.Plan.Policy().Name, " ", a.Key, " ", a.FormerKey, " ", a.Exempt, " ", a.CooldownOnly))
		if a.Exempt {
			all = append(all, s.byName[a.Plan.Policy().Name].explain(new(newView(r.Attributes)), &MatchOptions{}).Rule)
		}
	}
	return append(all, fmt.Sprint(err))
}

func TestIndexesChangeNoResult(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testkit.Pick(t, 15, 100)) {
		s := sampler{rand.New(rand.NewPCG(seed, 0))}
		policies := make([]Policy, 1+s.IntN(80))
		for i := range policies {
			policies[i] = s.policy(fmt.Sprint("p", i))
		}
		indexed := testkit.Value(NewSet(policies...))
		plain := withoutIndexes(policies)
		for range 100 {
			attributes := s.request()
			for _, name := range []string{"", policies[s.IntN(len(policies))].Name} {
				r := &Request{Policy: name, Attributes: attributes}
				if got, want := outcomes(indexed, r), outcomes(plain, r); !slices.Equal(got, want) {
					t.Fatalf("seed %d, %+v:\n got %q\nwant %q", seed, r, got, want)
				}
			}
		}
	}
}

// address returns one of few addresses of either family, which differ at both ends.
func (s sampler) address() netip.Addr {
	b := make([]byte, []int{4, 16}[s.IntN(2)])
	for _, at := range []int{0, len(b) / 2, len(b) - 1} {
		b[at] = []byte{0, 1, 128, 255}[s.IntN(4)]
	}
	addr, _ := netip.AddrFromSlice(b)
	return addr
}

func TestNetworksAreFoundAsByTryingEach(t *testing.T) {
	t.Parallel()
	s := sampler{rand.New(rand.NewPCG(1, 2))}
	for range 100 {
		p := Policy{Name: "p", Key: []string{"ip"}, Limits: []limiter.Limit{perMinute("", 1)}}
		var networks []netip.Prefix
		for range 1 + s.IntN(40) {
			addr := s.address()
			network := netip.PrefixFrom(addr, min(s.IntN(addr.BitLen()+8), addr.BitLen())).Masked()
			p.Match.CIDRs = append(p.Match.CIDRs, network.String())
			if !slices.Contains(networks, network) {
				networks = append(networks, network)
				p.Overrides = append(p.Overrides, Override{CIDR: network.String(), Blocked: true})
			}
		}
		r := testkit.Value(NewSet(p)).rules[0]
		for range 100 {
			addr := s.address()
			if want := slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(addr) }); r.match.networks.Contains(addr) != want {
				t.Fatalf("%v contain %v: want %t", networks, addr, want)
			}
			maxBits := s.IntN(2 * addr.BitLen())
			var got, want netip.Prefix // the zero Prefix has -1 bits
			for _, n := range networks {
				if n.Contains(addr) && n.Bits() <= maxBits && n.Bits() > want.Bits() {
					want = n
				}
			}
			if o := r.overrides.findNetwork(addr, maxBits); o != nil {
				got = netip.MustParsePrefix(o.CIDR)
			}
			if got != want {
				t.Fatalf("the override of %v up to %d bits among %v is %v, want %v", addr, maxBits, networks, got, want)
			}
		}
	}
}

func TestNamedPolicyKeepsTheCapturesOfAPathThatDoesNotMatch(t *testing.T) {
	t.Parallel()
	p := Policy{Name: "p", Key: []string{"path:tenant"}, Limits: []limiter.Limit{perMinute("", 1)}}
	for i := range 20 {
		p.Match.Paths = append(p.Match.Paths, fmt.Sprint("/v1/{tenant}/route", i))
	}
	found, err := testkit.Value(NewSet(p)).Apply(nil, &Request{Policy: "p", Attributes: request{path: "/v1/acme/other"}}, MatchOptions{})
	if err != nil || found[0].Key != "path:tenant=acme" {
		t.Errorf("%+v (%v)", found, err)
	}
}

func TestIndexLeavesFewCandidatesAndAllocatesNothing(t *testing.T) {
	const n = 300
	f := fmt.Sprintf
	var sharedHosts []string
	for i := range 30 {
		sharedHosts = append(sharedHosts, f("h%d.example.com", i))
	}
	// Each kind of match has this request at 123.
	r := request{method: "GET", host: "x.t123.example.com", path: "/api/v1/acme/x/r123/7/f.e123", ip: "10.0.123.1",
		header: fields{"X-Env": "live", "X-Token": "t123", "User-Agent": "Mozilla/5.0 (Bot123/2)"}}
	var attributes Attributes = &constant{r, r.Addr(), r.IPKey()}
	for name, match := range map[string]func(i int) Match{
		"a late segment":        func(i int) Match { return Match{Path: f("/api/v1/{tenant}/*/r%d/**", i)} },
		"a segment anywhere":    func(i int) Match { return Match{Path: f("/**/r%d/**", i)} },
		"an extension":          func(i int) Match { return Match{Path: f("/**/*.e%d", i)} },
		"an anchored regex":     func(i int) Match { return Match{PathRegex: f(`^/api/v\d+/[^/]+/(x|y)/r%d/\d+(/.*)?$`, i)} },
		"an unanchored regex":   func(i int) Match { return Match{PathRegex: f(`/(r|s)%d/`, i)} },
		"a regex below a path":  func(i int) Match { return Match{Path: "/api/**", PathRegex: f(`\.e%d$`, i)} },
		"a wildcard host":       func(i int) Match { return Match{Host: f("*.t%d.example.com", i)} },
		"a network":             func(i int) Match { return Match{CIDRs: []string{f("10.%d.%d.0/24", i/256, i%256)}} },
		"a second header":       func(i int) Match { return Match{Header: []Field{{"X-Env", "live"}, {"X-Token", f("t%d", i)}}} },
		"the regex of a header": func(i int) Match { return Match{HeaderRegex: []RegexField{{"User-Agent", f("(?i)bot%d/", i)}}} },
		"a header on shared hosts": func(i int) Match {
			return Match{Hosts: append(sharedHosts[:30:30], "*.example.com"), Header: []Field{{"X-Token", f("t%d", i)}}}
		},
		"a path and a host": func(i int) Match {
			return Match{Path: f("/**/r%d/**", 120+i%20), Host: f("*.t%d.example.com", 117+i/20)}
		},
	} {
		policies := make([]Policy, n)
		for i := range policies {
			policies[i] = Policy{Name: f("p%d", i), Match: match(i), Key: []string{"ip"}, Limits: []limiter.Limit{perMinute("", 1)}}
			policies[0].Exempt = append(policies[0].Exempt, Exemption{Match: policies[i].Match})
		}
		s := testkit.Value(NewSet(policies...))
		for _, x := range []*index{&s.index, &s.rules[0].exemptIndex} {
			var only bool
			allocations := testing.AllocsPerRun(2, func() {
				var room [usualCandidates]int32
				v := newView(attributes)
				only = slices.Equal(x.candidates(room[:0], &v), []int32{123})
			})
			if !only || allocations > 0 {
				t.Errorf("%s: candidates %v, with %v allocations", name, x.candidates(nil, new(newView(r))), allocations)
			}
		}
	}
}
