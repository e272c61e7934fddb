package tokenusage

import (
	"strings"
)

// plus joins the paths of a sum.
const plus = " + "

// under returns the paths of the named fields of parent.
func under(parent string, names ...string) []string {
	return underEach([]string{parent}, names)
}

func inputDetails(names ...string) []string  { return underEach(openAIInput, names) }
func outputDetails(names ...string) []string { return underEach(openAIOutput, names) }

func underEach(parents, names []string) (paths []string) {
	for _, parent := range parents {
		for _, name := range names {
			paths = append(paths, parent+"."+name)
		}
	}
	return paths
}

// byModality names some of Gemini's lists, and the field in which their elements have a count.
type byModality struct {
	field string
	lists []string
}

// sum returns the spelling that adds up the named modalities.
func (m byModality) sum(names ...string) string {
	elements := underEach(m.lists, names)
	return strings.Join(underEach(elements, []string{m.field}), plus)
}

// keyOf returns the form in which paths are compared.
func keyOf(path string) string {
	return strings.ToLower(strings.ReplaceAll(path, "_", ""))
}

// pathIndex holds the paths of all formats as keys.
type pathIndex struct {
	terms    map[string][]string // of each spelling
	counted  map[string]bool
	included map[string]bool
}

var index = newPathIndex()

func newPathIndex() pathIndex {
	x := pathIndex{terms: make(map[string][]string), counted: make(map[string]bool), included: make(map[string]bool)}
	for _, f := range formats {
		x.add(x.included, f.included)
		for _, spelled := range f.counts {
			x.add(x.counted, spelled)
		}
	}
	return x
}

// add records the terms of each spelling, and puts them into set.
func (x pathIndex) add(set map[string]bool, spelled []string) {
	for _, spelling := range spelled {
		x.terms[spelling] = strings.Split(keyOf(spelling), plus)
		for _, key := range x.terms[spelling] {
			set[key] = true
		}
	}
}
