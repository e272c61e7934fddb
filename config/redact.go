package config

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// minHidden is the length of the shortest variable value, or part of one, that
// messages hide. Shorter text occurs in them by chance.
const minHidden = 5

// explain adapts an error about the value at path to its placeholders. Any
// variable may hold a secret, so errors name variables instead of quoting them.
func (e *expander) explain(path, detail string) string {
	x, ok := e.values[path]
	switch {
	case ok && !e.enabled && !x.of.secret:
		return detail + " (" + notExpanded + ")"
	case len(x.names) == 0:
		return e.hide(detail)
	}
	from := "${" + strings.Join(x.names, "}, ${") + "}"
	if !x.of.secret { // errors about secrets never quote them
		detail = e.hide(detail)
		rest := reference.ReplaceAllString(detail, "")
		if slices.ContainsFunc(x.names, func(name string) bool { return quotesPart(rest, e.vars[name]) }) {
			return "the value from " + from + " is invalid (not shown, in case it is a secret). " + x.of.doc.summary()
		}
	}
	if strings.Contains(detail, from) {
		return detail
	}
	return detail + " (from " + from + ")"
}

// hide replaces the values of expanded variables in a message by placeholders.
func (e *expander) hide(message string) string {
	if e.hider == nil {
		names := make(map[string]string) // by value
		for _, name := range slices.Sorted(maps.Keys(e.used)) {
			if value := e.vars[name]; len(value) >= minHidden {
				names[value] = name
				names[printable(value)] = name
			}
		}
		var pairs []string
		longestFirst := func(a, b string) int { return cmp.Compare(len(b), len(a)) }
		for _, value := range slices.SortedFunc(maps.Keys(names), longestFirst) {
			if len(value) >= minSecret {
				pairs = append(pairs, value, "${"+names[value]+"}")
			} else { // may be a word of the message, such as "quota"
				pairs = append(pairs, `"`+value+`"`, `"${`+names[value]+`}"`)
			}
		}
		e.hider = strings.NewReplacer(pairs...)
	}
	return e.hider.Replace(message)
}

// quotesPart reports whether message contains a part of value, as it does when
// a parser has split or shortened the value or changed its case.
func quotesPart(message, value string) bool {
	message = strings.ToLower(message)
	value = strings.ToLower(value)
	for i := 0; i+minHidden <= len(value); i++ {
		if strings.Contains(message, value[i:i+minHidden]) {
			return true
		}
	}
	return false
}
