package pathmatch

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Readings holds the normalized paths that different servers may read one path as. A
// policy applies if it matches any reading. An exemption must match all unsplit readings.
type Readings struct {
	plain [1]string // see Normal
	// several holds all readings, or is nil if the path is plainly normal. Keys are built
	// from the first that matches.
	several []string
	split   int // number of readings, at the end, that keep empty segments or treat %2F or a backslash as a slash
	// dotted is set if some server sees a dot segment. No ordinary client sends one.
	dotted bool

	aliased      bool  // some reading may have aliases
	scripted     bool  // some reading names a script
	mayFetchFile bool  // see the function of this name
	dotsInFormat int32 // see countDotsInFormat
}

// emptySegment stands for an empty segment in a reading, so that wildcards match it. It is not
// valid UTF-8, so it never becomes the value of a capture.
const emptySegment = "\xff"

// Some servers and proxies take an encoded slash or a backslash for a slash, or both.
var (
	encodedSlashes = strings.NewReplacer("%2F", "/", "%2f", "/")
	backslashes    = strings.NewReplacer("%5C", "/", "%5c", "/", `\`, "/")
)

// Parse sets r to the normalized paths that different servers may read a request's path as. It
// returns false if isPlainlyNormal shows that path is its own only reading.
func (r *Readings) Parse(method, path string) (unusual bool) {
	path = cmp.Or(path, "/")
	if normal, hasDot := isPlainlyNormal(path); normal && path[len(path)-1] != '\n' {
		r.plain[0] = path
		if hasDot {
			r.findAliases(method)
		}
		return false
	}
	r.plain[0] = r.addForms(path)
	unsplit := len(r.several)
	decoded := encodedSlashes.Replace(path)
	for _, split := range []string{decoded, backslashes.Replace(path), backslashes.Replace(decoded)} {
		if split != path {
			r.addForms(split)
		}
	}
	// Fastify routes /t//token to /t/:tenant/token.
	if strings.Contains(path[1:], "//") && !r.dotted {
		segments := strings.Split(path, "/")
		for i := 2; i < len(segments)-1; i++ {
			segments[i] = cmp.Or(segments[i], emptySegment)
		}
		r.add(normalizePath(strings.Join(segments, "/"), resolveAll))
	}
	r.split = len(r.several) - unsplit
	r.dotsInFormat = countDotsInFormat(path)
	r.findAliases(method)
	return true
}

// addForms adds the readings in which only a slash separates segments, and returns the normal one.
func (r *Readings) addForms(path string) (normal string) {
	// Python's routers end their patterns with $, which also matches before a final line feed.
	// That reading comes first, so that /login%0A has the key of /login.
	if trimmed, found := cutFinalLineFeeds(path); found {
		normal = r.addSpelling(trimmed)
		r.addSpelling(path)
		return normal
	}
	return r.addSpelling(path)
}

// cutFinalLineFeeds returns path without its query and the line feeds before that, and reports
// whether there were any.
func cutFinalLineFeeds(path string) (trimmed string, found bool) {
	if end := strings.IndexAny(path, "?#"); end >= 0 {
		path = path[:end]
	}
	for {
		switch {
		case strings.HasSuffix(path, "%0A"), strings.HasSuffix(path, "%0a"):
			path = path[:len(path)-len("%0A")]
		case strings.HasSuffix(path, "\n"):
			path = path[:len(path)-1]
		default:
			return path, found
		}
		found = true
	}
}

// addSpelling adds the readings that differ in parameters and dot segments, and returns the normal one.
func (r *Readings) addSpelling(path string) (normal string) {
	encodedSemicolon := strings.Contains(path, "%3B") || strings.Contains(path, "%3b")
	if encodedSemicolon {
		r.add(normalizePath(path, keepEncoded))
	}
	normal = normalizePath(path, resolveAll)
	r.add(normal)
	if encodedSemicolon || strings.Contains(path, ";") {
		r.add(normalizePath(path, keepParameters))
	}
	if strings.Contains(path, "/.") || strings.Contains(path, "%2E") || strings.Contains(path, "%2e") {
		unresolved := normalizePath(path, keepDots)
		r.add(unresolved)
		r.dotted = r.dotted || slices.ContainsFunc(strings.Split(unresolved, "/"), mayBeDotSegment)
	}
	return normal
}

func (r *Readings) add(path string) {
	if !slices.Contains(r.several, path) {
		r.several = append(r.several, path)
	}
}

// Dotted reports whether some server sees a dot segment in the path.
func (r *Readings) Dotted() bool { return r.dotted }

// All returns the readings, at least one. The caller must not change them.
func (r *Readings) All() []string {
	if r.several != nil {
		return r.several
	}
	return r.plain[:]
}

// unsplit returns the readings in which only a slash separates segments. Exemptions need
// no others: their wildcards never match %2F or a backslash, and a literal one is
// deliberate.
func (r *Readings) unsplit() []string {
	all := r.All()
	return all[:len(all)-r.split]
}

// Normal returns the normal form of the parsed path, without final line feeds.
func (r *Readings) Normal() string { return r.plain[0] }

// hasDotSegment reports whether a reading has unresolved dot segments. Another reading then
// has them resolved.
func hasDotSegment(path string) bool {
	for segment := range strings.SplitSeq(path, "/") {
		if segment == "." || segment == ".." {
			return true
		}
	}
	return false
}

// mayBeDotSegment reports whether some server treats segment as "." or "..".
func mayBeDotSegment(segment string) bool {
	segment, _, _ = strings.Cut(segment, ";")
	return segment == "." || segment == ".."
}

// isAmbiguousPath reports whether servers may split a normalized path into different
// segments.
func isAmbiguousPath(path string) bool {
	return strings.Contains(path, "/..") || !utf8.ValidString(path) || strings.ContainsFunc(path, func(c rune) bool {
		return c == '%' || c == '\\' || unicode.IsControl(c)
	})
}
