package httpapi

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

var (
	errCrossSite = newProblem(http.StatusForbidden,
		"cross-site browser requests cannot change state: call this API from a server, and do not forward a browser's Origin and Sec-Fetch-Site headers")
	errNotLocal = newProblem(http.StatusForbidden,
		"administration without a token requires localhost or a loopback address in Host and Origin: use such an address, or set http.auth_tokens")
)

// foreignHost reports whether r reached a loopback address under the name of
// another host, as the requests of a DNS-rebinding page do.
func foreignHost(r *http.Request) bool {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	// HTTP/1.0 clients may omit Host. Browsers never do.
	return ok && local.IP.IsLoopback() && r.Host != "" && !isLocal(&url.URL{Host: r.Host})
}

// foreignOrigin reports whether a page from another host sent r.
func foreignOrigin(r *http.Request) bool {
	return slices.ContainsFunc(r.Header["Origin"], func(origin string) bool {
		u, err := url.Parse(origin)
		return err != nil || !isLocal(u)
	})
}

// isLocal reports whether the host of u is this machine, whatever DNS says.
// RFC 6761, section 6.3, reserves localhost and the names below it.
func isLocal(u *url.URL) bool {
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.IsLoopback() || addr.IsUnspecified()
	}
	return host == "localhost" || strings.HasSuffix(host, ".localhost")
}
