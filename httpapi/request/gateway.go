package request

import (
	"net/http"
	"net/netip"
)

// BehindGateway is [ClientAddress.Behind] for a gateway's call of /gateway. Such a caller is believed about
// the path, so it is also believed about who has connected to it, even if it is not a trusted proxy.
func (c *ClientAddress) BehindGateway(gateway netip.Addr, r *http.Request) netip.Addr {
	lines := r.Header[c.header.name]
	if c.header.name == xForwardedFor.name || c.trustsPeer(gateway, r) {
		return c.forwardedClient(lines, gateway)
	}

	// The gateway writes X-Forwarded-For, but passes on a header such as CF-Connecting-IP from
	// anyone. So that header counts only if the gateway's own peer is trusted.
	for entry := range xForwardedFor.fromRight(r.Header[xForwardedFor.name]) {
		lastHop, valid := ParseAddress(entry)
		if !valid {
			return gateway
		}
		if !c.Trusts(lastHop) {
			return lastHop
		}
		return c.forwardedClient(lines, lastHop)
	}
	return c.forwardedClient(lines, gateway)
}

// GatewayDoubt is [ClientAddress.Doubt] for the result of [ClientAddress.BehindGateway].
func (c *ClientAddress) GatewayDoubt(r *http.Request, gateway, client netip.Addr) AddressDoubt {
	// Unlike another caller, a gateway is known to be a proxy, even at a public address.
	usesOtherHeader := client == gateway && len(r.Header[c.header.name]) == 0
	if usesOtherHeader && gateway.IsValid() && c.forwardsForAnother(r, gateway) {
		return OtherHeader
	}
	return c.Doubt(r, client)
}
