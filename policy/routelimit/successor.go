package routelimit

import (
	"slices"
	"strings"
)

// EndsInWords reports whether the [Words] of one name end in those of another.
func EndsInWords(text, words string) bool {
	return text == words || strings.HasSuffix(text, "-"+words)
}

// ReleasedRoute returns the route in a name that 0.7 has derived from the code, spelled as [Identity.Name]
// spells it. It returns "" for other names, and for one that shows no route.
func ReleasedRoute(name string) string {
	if !derivedEnd.MatchString(name) {
		return ""
	}
	readable, _ := Words(name)
	words := identityWord.FindAllString(readable, -1)
	if len(words) > 0 && slices.Contains(fillers, words[0]) {
		words = words[1:]
	}
	return strings.Replace(strings.Join(words, "-"), "GET-HEAD", "GET", 1)
}

// fillers began the names of 0.7 for any method, for a prefix, and before a digit.
var fillers = []string{"ALL", "app", "limit"}

// HasRoute reports whether the [Words] of a name describe a result of [ReleasedRoute], with any application and key.
func HasRoute(words, route string) bool {
	return route != "" && EndsInWords(strings.TrimSuffix(words, "-by-key"), route)
}
