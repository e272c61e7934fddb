package httpapi

import (
	"net/http"
	"net/netip"
	"time"
)

// reportIgnoredAddress counts and logs a gateway's request whose forwarded client address is
// ignored. All clients of that gateway share its address, which is otherwise hard to notice.
func (a *API) reportIgnoredAddress(r *http.Request, peer netip.Addr) {
	reason := a.client.whyIgnored(r, peer)
	if reason == "" {
		return
	}
	a.client.ignored.Add(1)
	skipped, ok := a.ignoredAddresses.Due(struct{}{}, time.Now())
	if !ok {
		return
	}
	attrs := []any{"more_since_last_line", skipped}
	if peer.IsLoopback() || peer.IsPrivate() { // the operator's machine, so not personal data
		attrs = append(attrs, "gateway", peer)
	}
	a.log.WarnContext(r.Context(), reason, attrs...)
}

// whyIgnored returns why the client address in r's forwarding headers is ignored when peer sends
// it. The reason is empty if r has no such address or it is used.
func (c *ClientAddress) whyIgnored(r *http.Request, peer netip.Addr) string {
	other := xForwardedFor.name
	if c.header.name == other || len(r.Header[other]) == 0 {
		other = forwarded.name
	}
	named := len(r.Header[c.header.name]) > 0
	elsewhere := len(r.Header[other]) > 0
	if !named && !elsewhere {
		return ""
	}
	switch {
	case !peer.IsValid():
		return "" // such requests are counted as those without an address
	case !c.trusts(peer):
		return "the gateway is not in http.trusted_proxies, so all its clients share its address"
	case !named:
		return "the gateway sends client addresses in " + other + ", which is not http.client_ip_header, so all its clients share its address"
	}
	return ""
}

// mayBeProxy reports whether the peer that a middleware has named may be a proxy, and not the
// client. Frameworks that trust a proxy replace the peer with an address from the forwarding header.
func (c *ClientAddress) mayBeProxy(r *http.Request, peer netip.Addr) bool {
	if !peer.IsPrivate() && !peer.IsLoopback() {
		return false
	}
	for _, header := range []forwardingHeader{c.header, xForwardedFor, forwarded} {
		for _, line := range r.Header[header.name] {
			for more := true; more; {
				var entry string
				line, entry, more = header.cutLast(line)
				if addr, _ := header.address(entry); addr == peer {
					return false
				}
			}
		}
	}
	return true
}
