package policy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/textindex"
)

// The prefixes of a scope's patterns, besides InlinePrefix.
const (
	envoyPrefix = "envoy:"
	redisPrefix = "redis:"
)

// maxPatternsInError is how many of a scope's patterns an error names. A batch can have a thousand errors.
const maxPatternsInError = 10

// Scope is the part of a cluster that one caller may see and use. It is immutable. A nil Scope has everything.
type Scope struct {
	written                          []string
	policies, inline, domains, redis globs

	// latest is the last result of [Set.Within]. It spares each check a lookup in a map.
	latest atomic.Pointer[narrowing]
}

// narrowing is a set, and the part of it that a scope has.
type narrowing struct{ whole, part *Set }

// NewScope returns the scope of the given patterns, in which * stands for any text:
//
//	shop-*          configured policies
//	inline:shop-*   inline limits; those without a name are inline:inline
//	envoy:shop      the domains of the Envoy service
//	redis:shop:*    the keys of the Redis listener, here those that begin with "shop:"
//
// A pattern matches only its own kind, so * alone is every configured policy and nothing else.
func NewScope(patterns ...string) (*Scope, error) {
	s := &Scope{written: slices.Clone(patterns)}
	for _, pattern := range patterns {
		if err := s.add(pattern); err != nil {
			return nil, err
		}
	}
	for _, g := range []*globs{&s.policies, &s.inline, &s.domains, &s.redis} {
		g.buildIndex()
	}
	return s, nil
}

func (s *Scope) add(pattern string) error {
	colon := strings.IndexByte(pattern, ':')
	prefix, rest := pattern[:colon+1], pattern[colon+1:]
	isName := ValidName(strings.ReplaceAll(rest, "*", "x"))
	switch {
	case pattern == InlineName:
		return errors.New(`names no policy: write "inline:*" for all inline limits, or "inline:inline" for those without a name`)
	case prefix == "" && isName:
		s.policies.add(rest)
	case prefix == InlinePrefix && isName:
		s.inline.add(rest)
	case prefix == envoyPrefix && rest != "":
		s.domains.add(rest)
	case prefix == redisPrefix && rest != "":
		s.redis.add(rest)
	default:
		return fmt.Errorf("must be the name of a policy, inline:NAME, envoy:DOMAIN or redis:KEY, with * for any text, got %q", clip(pattern))
	}
	return nil
}

// Patterns returns the arguments of [NewScope], for reading only.
func (s *Scope) Patterns() []string {
	if s == nil {
		return nil
	}
	return s.written
}

// Has reports whether s has what a name stands for in the API and in metrics: a policy, inline:NAME or envoy:DOMAIN.
// A label that sums up all inline limits or all Redis keys is only in a scope that has all of them.
func (s *Scope) Has(name string) bool {
	if s == nil {
		return true
	}
	if inline, found := strings.CutPrefix(name, InlinePrefix); found {
		return s.inline.match(inline)
	}
	if domain, found := strings.CutPrefix(name, envoyPrefix); found {
		return s.domains.match(domain)
	}
	switch {
	case name == InlineName:
		return slices.Contains(s.written, InlinePrefix+"*")
	case IsListenerLabel(name):
		return slices.Contains(s.written, redisPrefix+"*")
	}
	return s.policies.match(name)
}

// HasInline reports whether s has the inline limit of that name, which is given without [InlinePrefix].
func (s *Scope) HasInline(name string) bool { return s == nil || s.inline.match(name) }

// HasDomain reports whether s has a domain of the Envoy service.
func (s *Scope) HasDomain(domain string) bool { return s == nil || s.domains.match(domain) }

// HasRedisKey reports whether s has a key of the Redis listener, in any database.
func (s *Scope) HasRedisKey(key string) bool { return s == nil || s.redis.match(key) }

// Check returns an [ErrUnknownPolicy] unless s has the named policy. The error is the same whether or not
// that policy exists.
func (s *Scope) Check(name string) error {
	if s.Has(name) {
		return nil
	}
	return &InputError{Field: "policy", Detail: s.lacks(name), Unknown: true}
}

// CheckKey returns an [InputError] if s is not nil and key is a fingerprint. A fingerprint finds its counters
// through any policy that has a limit of the same name and kind, and nothing shows to which policy it belongs.
func (s *Scope) CheckKey(key string) error {
	if s == nil {
		return nil
	}
	if _, is := limiter.ParseSubject(strings.ToLower(strings.TrimSpace(key))); is { // as a policy may read it
		return &InputError{Field: "key", Detail: "is a fingerprint, which a token with a scope cannot use here: give the key itself"}
	}
	return nil
}

func (s *Scope) lacks(name string) string {
	shown := min(len(s.written), maxPatternsInError)
	patterns := strings.Join(s.written[:shown], ", ")
	if others := len(s.written) - shown; others > 0 {
		patterns += fmt.Sprintf(" and %d more", others)
	}
	return fmt.Sprintf("%q is outside the scope of the token, which is %s", clip(name), patterns)
}

// checkScope returns an InputError if r reaches beyond its Scope by other means than a configured policy.
func (r *Request) checkScope() error {
	if r.Limit != nil {
		if name := cmp.Or(r.Limit.Name, InlineName); !r.Scope.HasInline(name) {
			return &InputError{Field: "limit.name", Detail: r.Scope.lacks(InlinePrefix + name)}
		}
	}
	if r.Peek && !r.Receipt { // any other request takes a fingerprint for plain text
		return r.Scope.CheckKey(r.Key)
	}
	return nil
}

// globs holds patterns, each as the texts between its stars.
type globs struct{ textindex.List[[]string] }

func (g *globs) add(pattern string) { g.Items = append(g.Items, strings.Split(pattern, "*")) }

// buildIndex must follow the last call of add.
func (g *globs) buildIndex() {
	g.List = textindex.NewList(g.Items, func(parts []string) textindex.Glob {
		glob := textindex.Literal(parts[0])
		for _, part := range parts[1:] {
			glob += textindex.Anything + textindex.Literal(part)
		}
		return glob
	})
}

func (g *globs) match(text string) bool {
	// The index ignores letter case and a final slash, which a scope does not, so each candidate is still tried.
	var room textindex.Room[[]string]
	for _, parts := range g.Candidates(&room, text) {
		if matchesGlob(parts, text) {
			return true
		}
	}
	return false
}

func matchesGlob(parts []string, text string) bool {
	rest, found := strings.CutPrefix(text, parts[0])
	if !found || len(parts) == 1 {
		return found && rest == ""
	}
	last := len(parts) - 1
	for _, part := range parts[1:last] {
		if _, rest, found = strings.Cut(rest, part); !found {
			return false
		}
	}
	return strings.HasSuffix(rest, parts[last])
}

// Within returns the set of the policies that scope has. Its errors suggest no other
// policy. The result is cached, so reuse a Scope.
func (s *Set) Within(scope *Scope) *Set {
	if scope == nil || scope == s.scope {
		return s
	}
	if latest := scope.latest.Load(); latest != nil && latest.whole == s {
		return latest.part
	}
	part := s.narrow(scope)
	scope.latest.Store(&narrowing{whole: s, part: part})
	return part
}

func (s *Set) narrow(scope *Scope) *Set {
	if cached, ok := s.narrowed.Load(scope); ok {
		return cached.(*Set)
	}
	part := &Set{byName: make(map[string]*rules), scope: scope}
	for name, r := range s.byName {
		if scope.Has(name) {
			part.byName[name] = r
		}
	}
	for _, r := range s.rules {
		name := r.inline
		if name == "" {
			name = r.policy().Name
		}
		if part.byName[name] == r {
			part.policies = append(part.policies, *r.policy())
			part.rules = append(part.rules, r)
		}
	}
	part.summarize()
	cached, _ := s.narrowed.LoadOrStore(scope, part)
	return cached.(*Set)
}
