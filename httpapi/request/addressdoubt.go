package request

import (
	"net/http"
	"net/netip"
)

// AddressDoubt is a reason to think that the address by which a request is counted is a proxy's.
type AddressDoubt uint8

const (
	// NoDoubt means that the address seems to be the client's.
	NoDoubt AddressDoubt = iota
	// UntrustedProxy means that the address has named another client, but is not trusted.
	UntrustedProxy
	// OtherHeader means that a proxy names its clients in a header that is not read.
	OtherHeader
)

// xRealIP is never read by default, but it shows that there is a proxy.
var xRealIP = forwardingHeader{"X-Real-Ip", cutLastAddress, ParseAddress}

// sharedSpace is used by carriers, by Tailscale, and for the pods of many Kubernetes clusters (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// IsInternal reports whether addr cannot be that of a visitor from the Internet.
func IsInternal(addr netip.Addr) bool {
	return addr.IsPrivate() || addr.IsLoopback() || addr.IsLinkLocalUnicast() || sharedSpace.Contains(addr)
}

// seemsDirect reports whether r has no header that names a client.
func (c *ClientAddress) seemsDirect(r *http.Request) bool {
	for _, name := range [...]string{xForwardedFor.name, forwarded.name, xRealIP.name} {
		if len(r.Header[name]) > 0 {
			return false
		}
	}
	return c.header.name == xForwardedFor.name || len(r.Header[c.header.name]) == 0
}

// Doubt examines client, the address by which r is counted. That is the peer, or an address that this
// package or a framework has taken from a forwarding header.
//
// A proxy that is missing from the list looks the same as a caller that lies. Callers on the Internet lie
// often, so only an internal address is doubted.
func (c *ClientAddress) Doubt(r *http.Request, client netip.Addr) AddressDoubt {
	if !IsInternal(client) || !c.forwardsForAnother(r, client) {
		return NoDoubt
	}
	if !c.Trusts(client) {
		return UntrustedProxy
	}
	if len(r.Header[c.header.name]) == 0 {
		return OtherHeader
	}
	return NoDoubt // the proxy has written no valid address
}

// forwardsForAnother reports whether the forwarding headers of r name a client behind addr.
func (c *ClientAddress) forwardsForAnother(r *http.Request, addr netip.Addr) bool {
	if c.seemsDirect(r) {
		return false
	}
	for _, header := range [...]forwardingHeader{c.header, xForwardedFor, forwarded, xRealIP} {
		if isListed, hasClient := header.find(r.Header[header.name], addr); isListed {
			return hasClient
		}
	}
	return true // addr is the peer, which has sent these headers
}

// find looks for addr in the lines of h, from the right. hasClient is set if another address precedes it.
func (h forwardingHeader) find(lines []string, addr netip.Addr) (isListed, hasClient bool) {
	for entry := range h.fromRight(lines) {
		listed, valid := h.address(entry)
		if listed == addr {
			isListed = true
		} else if isListed {
			return true, valid
		}
	}
	return isListed, false
}

// CountIgnored counts a request whose forwarded client address was ignored.
func (c *ClientAddress) CountIgnored() { c.ignored.Add(1) }

// Unheeded returns how many calls of the API had a forwarded client address that was ignored,
// because a proxy is not trusted or uses a header other than the configured one. It is a
// counter for metrics.
func (c *ClientAddress) Unheeded() uint64 { return c.ignored.Load() }
