package httpapi

import (
	"net/http"

	"github.com/murmurate/murmurate/internal/web/httpsyntax"
)

var (
	errCrossSite = newProblem(http.StatusForbidden,
		"cross-site browser requests cannot change state: call this API from a server, and do not forward a browser's Origin and Sec-Fetch-Site headers")
	errRebound  = newProblem(http.StatusForbidden, httpsyntax.ReboundAdvice)
	errNotLocal = newProblem(http.StatusForbidden,
		"administration without a token requires localhost or a loopback address in Host and Origin: use such an address, or set http.auth_tokens")
)
