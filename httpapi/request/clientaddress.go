package request

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/policy"
)

// This file finds the address of a request's client, and turns it into a rate limit key.
//
// [ClientAddress.Of] starts with the peer of the connection. If that is a trusted proxy, it reads the
// forwarding header from the right, up to the first address that is not trusted. [ClientAddress.Identify]
// then reduces the address to its network, which is the key.
//
// The result is only as reliable as the list of trusted proxies, which by default is loopback.
// [ClientAddress.Doubt] notices a proxy that is missing from the list, [LoopbackWatch] one that does not
// write the header, and package doctor a network that is far too wide.

// UnknownKey is the key of requests without an address.
const UnknownKey = "unknown"

// Prefixes holds the prefix lengths that turn an address into a key.
type Prefixes struct{ IPv4, IPv6 int }

// DefaultPrefixes selects a single IPv4 address, and the smallest IPv6 network that a customer
// is assigned.
var DefaultPrefixes = Prefixes{IPv4: 32, IPv6: 64}

// proxies are the networks of trusted proxies.
type proxies struct {
	ipnet.Table
	hasLoopback bool
}

func newProxies(networks []netip.Prefix) proxies {
	hasLoopback := slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Addr().IsLoopback() })
	return proxies{ipnet.NewTable(networks), hasLoopback}
}

// ClientAddress finds the address of a request's client. That is the peer's address, unless
// the peer is a trusted proxy that names another in the configured header. It is safe for
// concurrent use.
//
// The header is read from the right, where the nearest proxy wrote. Trusted proxies are
// skipped, and the first other address is the client's. Entries to its left are ignored, so a
// client cannot choose its own address. If all entries are trusted, the leftmost is the
// client. An entry that is not an address ends the search, and the last address read is the
// client's. IPv4-mapped IPv6 addresses and those of NAT64 (64:ff9b::/96) become IPv4, and ports
// and zones are dropped.
type ClientAddress struct {
	trusted proxies
	// assumesLoopback is set if trusted is the default, and not the user's list.
	assumesLoopback bool

	header   forwardingHeader
	prefixes Prefixes
	unknown  atomic.Uint64
	ignored  atomic.Uint64
}

// Of returns the client's address, which has no zone and is not IPv4-mapped. ok is false if
// the connection has no IP address, and no trusted proxy has named one. The peer of a Unix socket
// is on the same host, so it is a trusted proxy if a loopback address is.
func (c *ClientAddress) Of(r *http.Request) (addr netip.Addr, ok bool) {
	peer, _ := ParseAddress(r.RemoteAddr)
	addr = c.Behind(peer, r)
	return addr, addr.IsValid()
}

// Behind returns the client's address for a request that peer sent.
func (c *ClientAddress) Behind(peer netip.Addr, r *http.Request) netip.Addr {
	if !c.trustsPeer(peer, r) {
		return peer
	}
	return c.forwardedClient(r.Header[c.header.name], peer)
}

// trustsPeer reports whether the sender of r is a trusted proxy. A Unix socket counts as loopback.
func (c *ClientAddress) trustsPeer(peer netip.Addr, r *http.Request) bool {
	if !peer.IsValid() && OnUnixSocket(r) {
		return c.trusted.hasLoopback
	}
	return c.Trusts(peer)
}

// OnUnixSocket reports whether r has arrived on a Unix socket. Callers of /v1/admit name the peer
// of one "unix", and net/http on Linux names it "@".
func OnUnixSocket(r *http.Request) bool {
	_, unixListener := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr)
	return unixListener || r.RemoteAddr == "unix" || r.RemoteAddr == "@"
}

// Key returns the client's rate limit key: the prefix of its address, such as "203.0.113.9/32"
// or "2001:db8:1:2::/64". It uses a prefix because an IPv6 client controls its whole network.
// Requests without an address share the key "unknown".
func (c *ClientAddress) Key(r *http.Request) string {
	addr, _ := c.Of(r)
	return c.Identify(addr).Value()
}

// Identify returns the key of a client's address, and counts the zero Addr as unknown.
func (c *ClientAddress) Identify(addr netip.Addr) KeyOfAddress {
	if !addr.IsValid() {
		c.unknown.Add(1)
	}
	return c.prefixes.joinedKey(addr)
}

// KeyOfAddress is what policy.JoinKey makes of an address, such as "ip=203.0.113.9/32". Requests
// need it with and without the label, and both share one allocation.
type KeyOfAddress string

const addressLabel = KeyOfAddress(policy.KeyIP + "=")

// Value returns k without its label.
func (k KeyOfAddress) Value() string { return string(k[len(addressLabel):]) }

// Key returns the key of an address, which must not be IPv4-mapped.
func (p Prefixes) Key(addr netip.Addr) string { return p.joinedKey(addr).Value() }

// joinedKey is Key with the label. A prefix has no character that needs escaping.
func (p Prefixes) joinedKey(addr netip.Addr) KeyOfAddress {
	bits := p.IPv6
	switch {
	case !addr.IsValid():
		return addressLabel + UnknownKey
	case addr.Is4():
		bits = p.IPv4
	}
	var room [len(addressLabel + "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff/128")]byte
	return KeyOfAddress(netip.PrefixFrom(addr, bits).Masked().AppendTo(append(room[:0], addressLabel...)))
}

// Unknown returns how many times Key has returned "unknown". It is a counter for metrics.
func (c *ClientAddress) Unknown() uint64 { return c.unknown.Load() }

// Trusted returns the networks of the trusted proxies. The caller must not modify them.
func (c *ClientAddress) Trusted() []netip.Prefix { return c.trusted.Networks() }

// Trusts reports whether addr is a trusted proxy.
func (c *ClientAddress) Trusts(addr netip.Addr) bool { return c.trusted.Contains(addr) }

// forwardedClient returns the client's address from the lines of the forwarding header that a
// trusted peer sent. It takes linear time.
func (c *ClientAddress) forwardedClient(lines []string, peer netip.Addr) netip.Addr {
	client := peer
	for entry := range c.header.fromRight(lines) {
		addr, ok := c.header.address(entry)
		if !ok {
			break
		}
		client = addr
		if !c.Trusts(addr) {
			break
		}
	}
	return client
}
