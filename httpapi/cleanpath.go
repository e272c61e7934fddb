package httpapi

import (
	"net/http"
	"path"
	"strings"

	"github.com/murmurate/murmurate/httpapi/response"
)

// cleanPathsOnly refuses paths that a ServeMux would clean and redirect, because cleaning
// could turn one key into another.
func cleanPathsOnly(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isClean(r.URL.EscapedPath()) {
			response.WriteProblem(w, response.NewProblem(http.StatusBadRequest, "the path must begin with / and have no segment that is empty, . or ..; "+
				"in a key write / as %2F, and the keys . and .. as %2E and %2E%2E"))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isClean reports whether a ServeMux accepts the escaped path unchanged. A target such as
// http://host has an empty path, which means the root.
func isClean(escaped string) bool {
	if escaped == "" {
		return true
	}
	clean := path.Clean(escaped)
	if clean != "/" && strings.HasSuffix(escaped, "/") {
		clean += "/"
	}
	return escaped[0] == '/' && clean == escaped
}
