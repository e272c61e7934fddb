package clientaddr

import (
	"net/http"
	"net/netip"
)

// WhyIgnored returns why the client address in r's forwarding headers is ignored when peer sends
// it. The reason is empty if r has no such address or it is used.
func (c *Finder) WhyIgnored(r *http.Request, peer netip.Addr) string {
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
	case !c.Trusts(peer):
		return "the gateway is not in http.trusted_proxies, so all its clients share its address"
	case !named:
		return "the gateway sends client addresses in " + other + ", which is not http.client_ip_header, so all its clients share its address"
	}
	return ""
}

// SeemsDirect reports whether r has come from an IP address, and no header names another client.
// It is much faster than finding the address.
func (c *Finder) SeemsDirect(r *http.Request) bool {
	for _, name := range [...]string{c.header.name, xForwardedFor.name, forwarded.name, "X-Real-Ip"} {
		if len(r.Header[name]) > 0 {
			return false
		}
	}
	// The peer of a Unix socket is a path, "@" or empty.
	peer := r.RemoteAddr
	if peer == "" {
		return false
	}
	isIPv4 := '0' <= peer[0] && peer[0] <= '9'
	isIPv6 := peer[0] == '['
	return isIPv4 || isIPv6
}

// MayBeProxy reports whether the peer that a middleware has named may be a proxy, and not the
// client. Frameworks that trust a proxy replace the peer with an address from the forwarding header.
func (c *Finder) MayBeProxy(r *http.Request, peer netip.Addr) bool {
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

// CountIgnored counts a gateway's request whose forwarded client address was ignored.
func (c *Finder) CountIgnored() { c.ignored.Add(1) }

// Unheeded returns how many times CountIgnored has been called.
func (c *Finder) Unheeded() uint64 { return c.ignored.Load() }
