package config

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// origin records where each setting got its value.
type origin struct {
	doc *document
	set map[string]source // by path; other settings come from a file or are defaults
}

// source is a variable or a flag.
type source struct {
	name  string
	order int  // a higher one takes precedence
	bad   bool // its value could not be read
}

// origins returns the origin of the settings. A later assignment hides an earlier one,
// and any assignment hides the file.
func origins(d *document, set []assignment) *origin {
	o := &origin{doc: d, set: make(map[string]source, len(set))}
	for i, a := range set {
		o.set[a.path] = source{name: a.from, order: i, bad: a.value == nil}
	}
	return o
}

// unsound reports whether the setting at path, or a group that contains it, already has
// an error. Further errors about its value would only confuse.
func (o *origin) unsound(path string) bool {
	for p := path; p != ""; p = parent(p) {
		if s, ok := o.set[p]; ok {
			return s.bad // the assignment hides the file's value and its errors
		}
	}
	for p := path; p != ""; p = parent(p) {
		if o.doc.unsound[p] {
			return true
		}
		if _, own := o.doc.roots[p]; own {
			break // its parent is in another file
		}
	}
	return false
}

// causedByEarlierError reports whether an error at path may only result from an invalid
// setting that it contains or refers to.
func (o *origin) causedByEarlierError(path string) bool {
	if o.doc.above[path] {
		return true
	}
	place := policyPlace.FindStringSubmatch(path)
	switch {
	case place == nil:
		return false
	case place[2] == "key": // path:NAME refers to the pattern
		return o.unsound(place[1]+".match.path") || o.doc.above[place[1]+".match.paths"] || o.unsound(place[1]+".match.path_regex")
	case place[3] == "name": // a limit in a tier or override refers to one of the policy's
		return o.unsoundNames(place[1] + ".limits")
	}
	return false
}

// policyPlace matches the paths of the settings that can refer to another setting.
var policyPlace = regexp.MustCompile(`^(policies\[[0-9]+\])\.(key|tiers\.sets|overrides)\[[0-9]+\](?:\.limits\[[0-9]+\]\.(name))?$`)

// unsoundNames reports whether the list at path, or the name of an element, has an error.
func (o *origin) unsoundNames(path string) bool {
	return o.unsound(path) || o.doc.unnamed[path]
}

// later reports whether a was set after b: defaults come first, then the
// file by its lines, then variables and flags.
func (o *origin) later(a, b string) bool {
	layerA, orderA := o.rank(a)
	layerB, orderB := o.rank(b)
	return cmp.Or(cmp.Compare(layerA, layerB), cmp.Compare(orderA, orderB)) > 0
}

func (o *origin) rank(path string) (layer, order int) {
	if s, ok := o.set[path]; ok {
		return 2, s.order
	}
	if o.doc.written(path) {
		return 1, o.doc.line(path)
	}
	return 0, 0
}

// fault converts p to a Fault, located at the nearest setting that the user wrote.
func (o *origin) fault(p problem) Fault {
	f := o.locate(p.path)
	f.Detail = p.detail
	if f.Var == "" {
		f.Detail = o.doc.env.explain(p.path, p.detail)
	}
	if p.other != "" {
		if other := o.locate(p.other); other.File != "" {
			f.Detail += fmt.Sprintf(" (%s:%d)", other.File, other.Line)
		}
	}
	return f
}

// warning is like fault, for a problem that leaves the value valid.
func (o *origin) warning(p problem) Fault {
	f := o.locate(p.path)
	f.Detail = o.doc.env.hide(p.detail)
	return f
}

// locate returns a Fault with the location of path and no detail.
func (o *origin) locate(path string) Fault {
	f := Fault{Path: path}
	for at := path; at != ""; at = parent(at) {
		if s, ok := o.set[at]; ok {
			f.Var = s.name
			return f
		}
	}
	if line := o.doc.line(path); line > 0 {
		return o.doc.at(line, path, "")
	}
	return f
}

// parent returns the path of the group or list that contains path, or "".
func parent(path string) string {
	return path[:max(strings.LastIndexAny(path, ".["), 0)]
}
