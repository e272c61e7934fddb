package httpapi

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/policy"
)

// queryParameters lists the query parameters that each path below /v1 accepts.
var queryParameters = map[string][]string{
	checkPath:     {explainQuery},
	clusterPath:   {"policy", "key"},
	keyPath:       {tierQuery},
	overridesPath: {"policy"},
	topPath:       {"policy", "limit", "window"},
	usagePath:     {"policy", "period", "ended_since", "key", "name", "only_excess", "sort", "page_size", "limit", "cursor", "format"},
	memberPath:    {forceQuery},
}

// strictQuery refuses unknown query parameters, so that a misspelled one is not silently
// ignored. Paths outside /v1 are exempt, because probes and scrapers add their own.
func strictQuery(path string, next http.HandlerFunc) http.HandlerFunc {
	if !strings.HasPrefix(path, "/v1/") {
		return next
	}
	known := queryParameters[path]
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "" {
			if err := checkQuery(r.URL.RawQuery, path, known); err != nil {
				response.WriteProblem(w, response.ProblemOf(err))
				return
			}
		}
		next(w, r)
	}
}

// checkQuery returns an error if the query is malformed or has an unknown parameter.
func checkQuery(raw, path string, known []string) error {
	query, err := url.ParseQuery(raw)
	if err != nil {
		return response.NewProblem(http.StatusBadRequest, "the query cannot be read: "+err.Error())
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if !slices.Contains(known, name) {
			return unknownParameter(name, path, known)
		}
	}
	return nil
}

// unknownParameter returns an error that suggests a correction. On a key's path, the likely
// cause is an unescaped ?, which truncates the key and may select another.
func unknownParameter(name, path string, known []string) error {
	detail := "is no parameter of this path"
	switch near := policy.Nearest(name, known); {
	case name == "":
		return response.Invalid("query", "has a parameter without a name")
	case near != "":
		detail += fmt.Sprintf("; did you mean %q?", near)
	case name == explainQuery:
		detail += ": ask for one check at a time, with POST " + checkPath + "?" + explainQuery + "=1"
	case strings.HasSuffix(path, "/{key...}"):
		detail += "; in a key write ? as %3F"
	case len(known) > 3:
		detail += ", which takes " + strings.Join(known, ", ")
	case len(known) > 0:
		detail += ", which takes " + strings.Join(known, " and ")
	default:
		detail += ", which takes none"
	}
	return response.Invalid(response.Clip(name), detail)
}
