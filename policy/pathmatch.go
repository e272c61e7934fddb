package policy

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// pathMatcher is the path conditions of a Match. The zero value matches every path.
type pathMatcher struct {
	patterns []*pathPattern // any of them
	regex    *regexp.Regexp // and this, unless it is nil
	anyCase  bool
	// names are the captures that every matching path has: first those that all
	// patterns share, and then the named groups of regex.
	names []string
}

func (m *Match) compilePaths(anyCase bool, report reportFunc) pathMatcher {
	c := pathMatcher{anyCase: anyCase}
	for field, written := range alternatives("path", m.Path, m.Paths) {
		p, err := parsePathPattern(written)
		if err != nil {
			report(field, "%v", err)
			p = &pathPattern{names: capturesIn(written)}
		}
		p.anyCase = anyCase
		if len(c.patterns) == 0 {
			c.names = slices.Clone(p.names)
		}
		c.names = slices.DeleteFunc(c.names, func(name string) bool { return !slices.Contains(p.names, name) })
		c.patterns = append(c.patterns, p)
	}
	for _, p := range c.patterns {
		p.keepCaptures(c.names)
	}
	if m.PathRegex != "" {
		if err := c.addRegex(m.PathRegex); err != nil {
			report("path_regex", "%v", err)
		}
	}
	return c
}

// addRegex compiles Match.PathRegex, and adds its named groups to c.names.
func (c *pathMatcher) addRegex(written string) (err error) {
	c.regex, err = usertext.CompileRegex(written)
	if err != nil {
		return err
	}
	if c.anyCase {
		c.regex, err = regexp.Compile("(?i)" + written)
		if err != nil {
			return err
		}
	}
	for _, name := range c.regex.SubexpNames() {
		if name != "" && !slices.Contains(c.names, name) {
			c.names = append(slices.Clip(c.names), name)
		}
	}
	if len(c.names) > maxCaptures {
		return fmt.Errorf("must have at most %d named groups and {name} segments: remove the names that no key uses", maxCaptures)
	}
	return nil
}

// matchesAll reports whether c has no condition.
func (c *pathMatcher) matchesAll() bool { return len(c.patterns) == 0 && c.regex == nil }

// isLiteral reports whether c is a list of paths without wildcards.
func (c *pathMatcher) isLiteral() bool {
	return c.regex == nil && !slices.ContainsFunc(c.patterns, func(p *pathPattern) bool { return !p.isLiteral() })
}

// find returns the first reading of a request's path that c matches, or "".
func (c *pathMatcher) find(paths *pathReadings, kept *captures) string {
	for _, path := range paths.all() {
		if c.matchWithSlash(path, kept) {
			return path
		}
	}
	return ""
}

// matchWithSlash is like match, but also tries the regular expression on the path with a
// trailing slash, which normalization removes.
func (c *pathMatcher) matchWithSlash(path string, kept *captures) bool {
	return c.match(path, kept) || (c.regex != nil && c.matchPatterns(path, kept) && path != "/" && c.matchRegex(path+"/", kept))
}

// dropConflicts empties the captures on which the readings of a path disagree, and
// reports whether there were any. /t/eve/../acme is for acme on one server and for eve on
// another, so neither may be charged. Readings that capture a dot segment are ignored.
func (c *pathMatcher) dropConflicts(paths *pathReadings, kept *captures) (dropped bool) {
	for _, path := range paths.all() {
		var other captures
		if !c.matchWithSlash(path, &other) || slices.ContainsFunc(other[:], mayBeDotSegment) {
			continue
		}
		for i := range kept {
			if kept[i] != other[i] {
				kept[i] = ""
				dropped = true
			}
		}
	}
	return dropped
}

// match reports whether c matches one normalized path.
func (c *pathMatcher) match(path string, kept *captures) bool {
	return c.matchPatterns(path, kept) && (c.regex == nil || c.matchRegex(path, kept))
}

// matchPatterns reports whether c has no patterns, or path matches one of them.
func (c *pathMatcher) matchPatterns(path string, kept *captures) bool {
	for _, p := range c.patterns {
		if p.match(path, kept) {
			return true
		}
	}
	return len(c.patterns) == 0
}

// matchRegex reports whether path matches c.regex, and stores its named groups in kept.
func (c *pathMatcher) matchRegex(path string, kept *captures) bool {
	if len(c.names) == 0 {
		return c.regex.MatchString(path)
	}
	groups := c.regex.FindStringSubmatch(path)
	for i, name := range c.names {
		if groups == nil || c.regex.SubexpIndex(name) < 0 {
			continue
		}
		kept[i] = ""
		for j, group := range c.regex.SubexpNames() { // alternatives may share a name
			if group == name {
				kept[i] = cmp.Or(kept[i], groups[j])
			}
		}
	}
	return groups != nil
}

// keySpelling returns path in the letter case that keys use. A regular expression has no
// spelling of its own, so everything outside its named groups is put in lower case.
func (c *pathMatcher) keySpelling(path string) string {
	for _, p := range c.patterns {
		if c.regex == nil && p.match(path, new(captures)) {
			return p.keySpelling(path)
		}
	}
	if c.regex == nil || !c.anyCase {
		return path
	}
	var b strings.Builder
	done := 0
	spans := c.regex.FindStringSubmatchIndex(path)
	for i, name := range c.regex.SubexpNames() {
		if name != "" && spans != nil && spans[2*i] >= done {
			b.WriteString(usertext.Lower(path[done:spans[2*i]]))
			done = spans[2*i+1]
			b.WriteString(path[spans[2*i]:done])
		}
	}
	return b.String() + usertext.Lower(path[done:])
}

// segmentsAt returns the segments that a matching path can have at position i, or nil for any.
func (c *pathMatcher) segmentsAt(i int) (segments []string) {
	for _, p := range c.patterns {
		segment, ok := p.segmentAt(i)
		if !ok {
			return nil
		}
		segments = append(segments, string(usertext.AppendFolded(nil, segment)))
	}
	return segments
}
