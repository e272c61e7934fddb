package httpsyntax

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// ReboundAdvice is the error for a request that is [Rebound] and has no token.
const ReboundAdvice = "a browser that reaches a loopback address without a token must use localhost or that address as the host name: " +
	"use such a name, or send one of http.check_tokens or http.auth_tokens"

// Rebound reports whether a browser has sent r to a loopback address under the name of another
// host, as it does for a DNS-rebinding page. Over TLS the certificate rules that out.
func Rebound(r *http.Request) bool { return r.TLS == nil && fromBrowser(r.Header) && ForeignHost(r) }

// fromBrowser tells browsers from programs, which may use any name for a loopback address.
//
// A same-origin GET over plain HTTP has neither Origin nor Sec-Fetch-* headers, and a page can
// drop Referer and replace User-Agent. It cannot drop Accept-Language, or add Sec-Fetch-Mode.
// Node.js sends both of those.
func fromBrowser(h http.Header) bool {
	if h["Origin"] != nil || h["Sec-Fetch-Site"] != nil || h["Referer"] != nil || (h["Accept-Language"] != nil && h["Sec-Fetch-Mode"] == nil) {
		return true
	}
	agent := h["User-Agent"]
	return len(agent) > 0 && strings.HasPrefix(agent[0], "Mozilla/") && !strings.Contains(agent[0], "PowerShell/")
}

// ForeignHost reports whether r reached a loopback address under the name of another host.
func ForeignHost(r *http.Request) bool {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	// HTTP/1.0 clients may omit Host. Browsers never do.
	return ok && local.IP.IsLoopback() && r.Host != "" && !isLocal(&url.URL{Host: r.Host})
}

// ForeignOrigin reports whether a page from another host sent r.
func ForeignOrigin(r *http.Request) bool {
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
