package httpsyntax

import (
	"net/http"
	"strings"
)

// Proxied reports whether r shows that a proxy has forwarded it, so that its connection from
// loopback says nothing about its sender. clientIPHeader is the header in which the operator's
// proxies report a client's address, or empty.
//
// A proxy that changes nothing, such as one for TCP, cannot be told from a local caller.
func Proxied(r *http.Request, clientIPHeader string) bool {
	// A bare proxy_pass in nginx adds no header, but most versions forward with HTTP/1.0, which local tools do not speak.
	if !r.ProtoAtLeast(1, 1) {
		return true
	}
	if clientIPHeader != "" && len(r.Header.Values(clientIPHeader)) > 0 {
		return true
	}
	for name := range r.Header {
		if isProxyHeader(name) {
			return true
		}
	}
	return false
}

// isProxyHeader reports whether proxies add a header with this canonical name.
func isProxyHeader(name string) bool {
	switch name {
	case "Forwarded", "Via", "Cdn-Loop", "X-Real-Ip", "X-Client-Ip", "True-Client-Ip", "Cf-Connecting-Ip":
		return true
	}
	return strings.HasPrefix(name, "X-Forwarded-") || strings.HasPrefix(name, "X-Envoy-")
}
