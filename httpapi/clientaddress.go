package httpapi

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/murmurate/murmurate/policy"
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
// the connection has no IP address, and no trusted proxy has named one. The peer of a Unix socket
// is on the same host, so it is a trusted proxy if TrustedProxies lists a loopback address.
func (c *ClientAddress) Of(r *http.Request) (addr netip.Addr, ok bool) {
	peer, _ := parseNode(r.RemoteAddr)
	addr = c.behind(peer, r)
	return addr, addr.IsValid()
}

// behind returns the client's address for a request that peer sent.
func (c *ClientAddress) behind(peer netip.Addr, r *http.Request) netip.Addr {
	trusted := c.trusts(peer)
	if !peer.IsValid() && onUnixSocket(r) {
		trusted = slices.ContainsFunc(c.trusted, func(p netip.Prefix) bool { return p.Addr().IsLoopback() })
	}
	if !trusted {
		return peer
	}
	return c.forwardedClient(r.Header[c.header.name], peer)
}

// onUnixSocket reports whether r has arrived on a Unix socket. Callers of /v1/admit name the peer
// of one "unix", and net/http on Linux names it "@".
func onUnixSocket(r *http.Request) bool {
	_, unixListener := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr)
	return unixListener || r.RemoteAddr == "unix" || r.RemoteAddr == "@"
}

// Key returns the client's rate limit key: the prefix of its address, such as "203.0.113.9/32"
// or "2001:db8:1:2::/64". It uses a prefix because an IPv6 client controls its whole network.
// Requests without an address share the key "unknown".
func (c *ClientAddress) Key(r *http.Request) string {
	addr, _ := c.Of(r)
	return c.identify(addr).value()
}

// identify returns the key of a client's address, and counts the zero Addr as unknown.
func (c *ClientAddress) identify(addr netip.Addr) addressKey {
	if !addr.IsValid() {
		c.unknown.Add(1)
	}
	return c.prefixes.joinedKey(addr)
}

// addressKey is what policy.JoinKey makes of an address, such as "ip=203.0.113.9/32". Requests
// need it with and without the label, and both share one allocation.
type addressKey string

const addressLabel = addressKey(policy.KeyIP + "=")

// value returns k without its label.
func (k addressKey) value() string { return string(k[len(addressLabel):]) }

// key returns the key of an address, which must not be IPv4-mapped.
func (p prefixBits) key(addr netip.Addr) string { return p.joinedKey(addr).value() }

// joinedKey is key with the label. A prefix has no character that needs escaping.
func (p prefixBits) joinedKey(addr netip.Addr) addressKey {
	bits := p.ipv6
	switch {
	case !addr.IsValid():
		return addressLabel + unknownKey
	case addr.Is4():
		bits = p.ipv4
	}
	var room [len(addressLabel + "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff/128")]byte
	return addressKey(netip.PrefixFrom(addr, bits).Masked().AppendTo(append(room[:0], addressLabel...)))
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
			rest, entry, more = c.header.cutLast(rest)
			if entry == "" {
				continue // empty list elements are ignored
			}
			addr, ok := c.header.address(entry)
			if !ok {
				return client
			}
			client = addr
			if !c.trusts(addr) {
				return client
			}
		}
	}
	return client
}
