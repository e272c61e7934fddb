package accesslog

import (
	"math"
	"regexp"
	"slices"
	"strings"
)

// maxEnclosing is the most objects that can enclose a field with a usual name.
const maxEnclosing = 8

// otherSubjects are words in the names of objects that describe something else than the request:
// another party, the machine that logged, an error, or data that the client chose.
var otherSubjects = strings.Fields(`upstream backend origin proxy server destination dest dst target local outbound outgoing
	response resp res sent db database sql redis cache
	host agent kubernetes k8s docker container cloud process file caller labels annotations resource
	error err exception stack trace
	body form params query cookies headers`)

// vagueNames are usual names that also have other meanings, as in "billing.address" or "search.query".
var vagueNames = strings.Fields(`address addr client remote code target route endpoint domain auth day date query args
	log message msg textpayload level severity stream`)

var words = regexp.MustCompile(`[A-Z]*[a-z0-9]*`)

// nestedMeanings returns the usual meanings of a field, wherever it is nested. Logging libraries put an
// application's fields into an object of their own, such as "meta" or "context".
func nestedMeanings(path string) []use {
	for depth := range uint8(maxEnclosing + 1) {
		if uses := usualMeanings(path); len(uses) > 0 {
			for i := range uses {
				uses[i].depth = depth
			}
			return uses
		}
		object, rest, ok := strings.Cut(path, ".")
		if !ok || isOtherSubject(object) {
			break
		}
		path = rest
	}
	return nil
}

func isOtherSubject(object string) bool {
	return slices.ContainsFunc(words.FindAllString(object, -1), func(word string) bool {
		return slices.Contains(otherSubjects, strings.ToLower(word))
	})
}

// dropVagueValues forgets the values with vague names that are nested deeper than the request's client or path.
func (e *entry) dropVagueValues() {
	requestDepth := uint8(math.MaxUint8)
	for _, r := range [...]role{roleIP, rolePath, roleRequest} {
		if e.has(r) {
			requestDepth = min(requestDepth, e.chosen[r].depth)
		}
	}
	for r := range singleRoles {
		if u := e.chosen[r]; e.has(r) && u.depth > requestDepth && slices.Contains(vagueNames, u.name) {
			e.values[r] = ""
		}
	}
}
