package policy

import (
	"cmp"
	"slices"
	"strings"
)

// readings are the normalized paths that servers may take one path for. A policy applies if
// it matches any of them, and an exemption only if it matches all that are unsplit.
type readings struct {
	plain [1]string // the NormalPath
	// several are all readings, unless the path is plainly normal. Keys are taken from the
	// first that matches.
	several []string
	split   int // how many at the end take other characters for slashes
	// dotted is set if some server sees a dot segment. No ordinary client sends one.
	dotted bool
}

// Some servers and proxies take an encoded slash or a backslash for a slash, or both.
var (
	encodedSlashes = strings.NewReplacer("%2F", "/", "%2f", "/")
	backslashes    = strings.NewReplacer("%5C", "/", "%5c", "/", `\`, "/")
)

// read finds the readings of path. It reports false if path is plainly normal.
func (r *readings) read(path string) (unusual bool) {
	if path = cmp.Or(path, "/"); isNormal(path) {
		r.plain[0] = path
		return false
	}
	r.plain[0] = r.addForms(path)
	unsplit, decoded := len(r.several), encodedSlashes.Replace(path)
	for _, split := range []string{decoded, backslashes.Replace(path), backslashes.Replace(decoded)} {
		if split != path {
			r.addForms(split)
		}
	}
	r.split = len(r.several) - unsplit
	return true
}

// addForms adds the readings that differ in parameters and dot segments, and returns the normal one.
func (r *readings) addForms(path string) (normal string) {
	encodedSemicolon := strings.Contains(path, "%3B") || strings.Contains(path, "%3b")
	if encodedSemicolon {
		r.add(normalized(path, keepEncoded))
	}
	normal = normalized(path, resolveAll)
	r.add(normal)
	if encodedSemicolon || strings.Contains(path, ";") {
		r.add(normalized(path, keepParameters))
	}
	if strings.Contains(path, "/.") || strings.Contains(path, "%2E") || strings.Contains(path, "%2e") {
		unresolved := normalized(path, keepDots)
		r.add(unresolved)
		r.dotted = r.dotted || slices.ContainsFunc(strings.Split(unresolved, "/"), resolvesAway)
	}
	return normal
}

func (r *readings) add(path string) {
	if !slices.Contains(r.several, path) {
		r.several = append(r.several, path)
	}
}

func (r *readings) all() []string {
	if r.several != nil {
		return r.several
	}
	return r.plain[:]
}

// unsplit returns the readings in which only a slash separates segments. Exemptions need no
// others: their wildcards match no such character, and a literal one is meant.
func (r *readings) unsplit() []string {
	all := r.all()
	return all[:len(all)-r.split]
}

func (r *readings) normal() string { return r.plain[0] }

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

// resolvesAway reports whether some server takes a segment for a dot segment.
func resolvesAway(segment string) bool {
	segment, _, _ = strings.Cut(segment, ";")
	return segment == "." || segment == ".."
}
