package response

import (
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// Written holds the headers that [HeaderWriter.WriteLimits] has set in a response.
type Written struct {
	values  []string // in the order of headerNames
	present uint8    // has a bit for each of headerNames that is in values
}

// IsZero reports whether no header was set.
func (w Written) IsZero() bool { return len(w.values) == 0 }

// KeepTighter merges the rate limit headers that a handler has put into h with those of w. The lists get
// the limits of both. Limit, Remaining and Reset are those of the limit that has less left, or the handler's
// if its status is 429. Only the dialects of w are changed. The Node.js and Python packages have the same rules.
func (w Written) KeepTighter(h http.Header, status int) {
	var own [len(headerNames)]string
	values := w.values
	for i := range own {
		if w.present&(1<<i) != 0 {
			own[i] = values[0]
			values = values[1:]
		}
	}
	// A handler that has removed a header wants none.
	hasChanged := func(i int) bool {
		if own[i] == "" {
			return false
		}
		lines := h[headerNames[i]]
		return len(lines) > 1 || (len(lines) == 1 && lines[0] != own[i])
	}
	if hasChanged(stateHeader) || hasChanged(policyHeader) {
		mergeLists(h, own[stateHeader], own[policyHeader])
	}
	for _, first := range [...]int{legacyHeaders, xHeaders} {
		if hasChanged(first+remainingFigure) || hasChanged(first+limitFigure) {
			mergeFigures(h, headerNames[first:first+figures], own[first:first+figures], status)
		}
	}
}

// mergeFigures leaves one value in each of the headers Limit, Remaining and Reset of a dialect.
func mergeFigures(h http.Header, names, own []string, status int) {
	// A proxy adds its values after the middleware's, and another handler replaces those.
	var shown [figures]string
	for i, name := range names {
		if lines := h[name]; len(lines) > 0 {
			shown[i] = lines[len(lines)-1]
		}
	}
	left := number(shown[remainingFigure]) - number(own[remainingFigure])
	resetsLater := number(shown[resetFigure]) > number(own[resetFigure])
	isTighter := status == http.StatusTooManyRequests || left < 0 || (left == 0 && resetsLater)
	for i, name := range names {
		switch {
		case isTighter && shown[i] != "":
			h[name] = []string{shown[i]}
		case own[i] != "":
			h[name] = []string{own[i]}
		default:
			delete(h, name)
		}
	}
}

// number returns NaN, which is never the tighter figure, for a text that is not a number.
func number(text string) float64 {
	n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil {
		return math.NaN()
	}
	return n
}

// mergeLists adds the middleware's items to RateLimit and RateLimit-Policy. Of two limits with one name, only
// the one that has less left stays, because clients look a limit up by its name.
func mergeLists(h http.Header, ownState, ownPolicy string) {
	states := splitItems(h[headerNames[stateHeader]]...)
	policies := splitItems(h[headerNames[policyHeader]]...)
	ownStates := splitItems(ownState)
	ownPolicies := splitItems(ownPolicy)

	// Revision 07 has a dictionary, as in "limit=100, remaining=99, reset=5", which cannot join a list.
	if at := slices.IndexFunc(states, func(item string) bool { return strings.HasPrefix(item, "remaining=") }); at >= 0 {
		left := number(strings.TrimPrefix(states[at], "remaining="))
		isTighter := !slices.ContainsFunc(ownStates, func(item string) bool { return !(left < remainingOf(item)) })
		if isTighter {
			setList(h, stateHeader, slices.DeleteFunc(states, isAmong(ownStates)))
			setList(h, policyHeader, slices.DeleteFunc(policies, isAmong(ownPolicies)))
		} else {
			setList(h, stateHeader, ownStates)
			setList(h, policyHeader, ownPolicies)
		}
		return
	}

	states = slices.DeleteFunc(states, isAmong(ownStates))
	policies = slices.DeleteFunc(policies, isAmong(ownPolicies))
	for _, own := range slices.Clone(ownStates) {
		rival := slices.IndexFunc(states, hasNameOf(own))
		if rival < 0 {
			continue
		}
		if remainingOf(states[rival]) < remainingOf(own) {
			ownStates = slices.DeleteFunc(ownStates, hasNameOf(own))
			if slices.ContainsFunc(policies, hasNameOf(own)) {
				ownPolicies = slices.DeleteFunc(ownPolicies, hasNameOf(own))
			}
		} else {
			states = slices.DeleteFunc(states, hasNameOf(own))
		}
	}
	for _, own := range ownPolicies {
		policies = slices.DeleteFunc(policies, hasNameOf(own))
	}
	setList(h, stateHeader, append(ownStates, states...))
	setList(h, policyHeader, append(ownPolicies, policies...))
}

func setList(h http.Header, header int, items []string) {
	if len(items) == 0 {
		delete(h, headerNames[header])
		return
	}
	h[headerNames[header]] = []string{strings.Join(items, ", ")}
}

func isAmong(items []string) func(string) bool {
	return func(item string) bool { return slices.Contains(items, item) }
}

// hasNameOf compares names without case, as revision 12 of the draft does.
func hasNameOf(item string) func(string) bool {
	name := nameOf(item)
	return func(other string) bool { return strings.EqualFold(nameOf(other), name) }
}

func nameOf(item string) string { return strings.Trim(splitOutsideQuotes(item, ';')[0], `" `) }

// remainingOf returns the parameter r or a of an item, or NaN.
func remainingOf(item string) float64 {
	for _, parameter := range splitOutsideQuotes(item, ';')[1:] {
		if name, value, _ := strings.Cut(strings.TrimSpace(parameter), "="); name == "r" || name == "a" {
			return number(value)
		}
	}
	return math.NaN()
}

// splitItems returns the items in the lines of a list. Unlike a parser of structured fields, it
// passes on what another service has written wrongly.
func splitItems(lines ...string) (items []string) {
	for _, line := range lines {
		for _, item := range splitOutsideQuotes(line, ',') {
			if item = strings.TrimSpace(item); item != "" {
				items = append(items, item)
			}
		}
	}
	return items
}

// splitOutsideQuotes returns at least one part.
func splitOutsideQuotes(text string, separator byte) (parts []string) {
	start := 0
	quoted := false
	for i := 0; i < len(text); i++ {
		switch {
		case quoted && text[i] == '\\':
			i++
		case text[i] == '"':
			quoted = !quoted
		case text[i] == separator && !quoted:
			parts = append(parts, text[start:i])
			start = i + 1
		}
	}
	return append(parts, text[start:])
}
