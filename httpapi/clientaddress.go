package httpapi

import (
	"net/http"
	"net/netip"
	"sync/atomic"
)

// unknownKey is the key of requests without an address.
const unknownKey = "unknown"

// prefixBits holds the prefix lengths that turn an address into a key.
type prefixBits struct{ ipv4, ipv6 int }

// defaultPrefixes selects a single IPv4 address, and the smallest IPv6 network that a customer
// is assigned.
var defaultPrefixes = prefixBits{ipv4: 32, ipv6: 64}

// ClientAddress finds the address of a request's client. That is the peer's address, unless
// the peer is a trusted proxy that names another in the configured header. It is safe for
// concurrent use.
//
// The header is read from the right, where the nearest proxy wrote. Trusted proxies are
// skipped, and the first other address is the client's. Entries to its left are ignored, so a
// client cannot choose its own address. If all entries are trusted, the leftmost is the
// client. An entry that is not an address ends the search, and the last address read is the
// client's. IPv4-mapped IPv6 addresses become IPv4, and ports and zones are dropped.
type ClientAddress struct {
	trusted  []netip.Prefix
	header   forwardingHeader
	prefixes prefixBits
	unknown  atomic.Uint64
	ignored  atomic.Uint64
}

// Of returns the client's address, which has no zone and is not IPv4-mapped. ok is false if
// the connection has no IP address, as on a Unix socket. Such a peer cannot be a trusted
// proxy.
func (c *ClientAddress) Of(r *http.Request) (addr netip.Addr, ok bool) {
	peer, ok := parseNode(r.RemoteAddr)
	if !ok || !c.trusts(peer) {
		return peer, ok
	}
	return c.forwardedClient(r.Header[c.header.name], peer), true
}

// Key returns the client's rate limit key: the prefix of its address, such as "203.0.113.9/32"
// or "2001:db8:1:2::/64". It uses a prefix because an IPv6 client controls its whole network.
// Requests without an address share the key "unknown".
func (c *ClientAddress) Key(r *http.Request) string {
	_, key := c.identify(r)
	return key
}

// identify returns the results of Of and Key. Without an address, addr is the zero Addr.
func (c *ClientAddress) identify(r *http.Request) (addr netip.Addr, key string) {
	addr, ok := c.Of(r)
	if !ok {
		c.unknown.Add(1)
		return netip.Addr{}, unknownKey
	}
	return addr, c.prefixes.key(addr)
}

// key returns the key of an address, which must not be IPv4-mapped.
func (p prefixBits) key(addr netip.Addr) string {
	bits := p.ipv6
	switch {
	case !addr.IsValid():
		return unknownKey
	case addr.Is4():
		bits = p.ipv4
	}
	var room [len("ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff/128")]byte // String would allocate twice
	return string(netip.PrefixFrom(addr, bits).Masked().AppendTo(room[:0]))
}

// Unknown returns how many times Key has returned "unknown". It is a counter for metrics.
func (c *ClientAddress) Unknown() uint64 { return c.unknown.Load() }

// Unheeded returns how many gateway requests had a forwarded client address that was ignored,
// because the gateway is not trusted or uses a header other than the configured one. It is a
// counter for metrics.
func (c *ClientAddress) Unheeded() uint64 { return c.ignored.Load() }

func (c *ClientAddress) trusts(addr netip.Addr) bool {
	for _, p := range c.trusted {
		if p.Contains(addr) {
			return true
		}
	}
	return false
}

// forwardedClient returns the client's address from the lines of the forwarding header that a
// trusted peer sent. The lines form one list (RFC 9110, section 5.3). It takes linear time.
func (c *ClientAddress) forwardedClient(lines []string, peer netip.Addr) netip.Addr {
	client := peer
	for i := len(lines) - 1; i >= 0; i-- {
		for rest, more := lines[i], true; more; {
			var entry string
			if rest, entry, more = c.header.cutLast(rest); entry == "" {
				continue // empty list elements are ignored
			}
			addr, ok := c.header.address(entry)
			if !ok {
				return client
			}
			if client = addr; !c.trusts(addr) {
				return client
			}
		}
	}
	return client
}
