package clientaddr

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/policy"
)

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

// Finder finds the address of a request's client. It is safe for concurrent use.
type Finder struct {
	trusted proxies
	// assumesLoopback is set if trusted is the default, and not the user's list.
	assumesLoopback bool

	header   forwardingHeader
	prefixes Prefixes
	unknown  atomic.Uint64
	ignored  atomic.Uint64
}

// Of returns the client's address, and whether the request has one.
func (c *Finder) Of(r *http.Request) (addr netip.Addr, ok bool) {
	peer, _ := Parse(r.RemoteAddr)
	addr = c.Behind(peer, r)
	return addr, addr.IsValid()
}

// Behind returns the client's address for a request that peer sent.
func (c *Finder) Behind(peer netip.Addr, r *http.Request) netip.Addr {
	if !c.trustsPeer(peer, r) {
		return peer
	}
	return c.forwardedClient(r.Header[c.header.name], peer)
}

// trustsPeer reports whether the sender of r is a trusted proxy. A Unix socket counts as loopback.
func (c *Finder) trustsPeer(peer netip.Addr, r *http.Request) bool {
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

// Key returns the client's key without its label.
func (c *Finder) Key(r *http.Request) string {
	addr, _ := c.Of(r)
	return c.Identify(addr).Value()
}

// Identify returns the key of a client's address, and counts the zero Addr as unknown.
func (c *Finder) Identify(addr netip.Addr) Key {
	if !addr.IsValid() {
		c.unknown.Add(1)
	}
	return c.prefixes.joinedKey(addr)
}

// Key is what policy.JoinKey makes of an address, such as "ip=203.0.113.9/32". Requests
// need it with and without the label, and both share one allocation.
type Key string

const addressLabel = Key(policy.KeyIP + "=")

// Value returns k without its label.
func (k Key) Value() string { return string(k[len(addressLabel):]) }

// Key returns the key of an address, which must not be IPv4-mapped.
func (p Prefixes) Key(addr netip.Addr) string { return p.joinedKey(addr).Value() }

// joinedKey is Key with the label. A prefix has no character that needs escaping.
func (p Prefixes) joinedKey(addr netip.Addr) Key {
	bits := p.IPv6
	switch {
	case !addr.IsValid():
		return addressLabel + UnknownKey
	case addr.Is4():
		bits = p.IPv4
	}
	var room [len(addressLabel + "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff/128")]byte
	return Key(netip.PrefixFrom(addr, bits).Masked().AppendTo(append(room[:0], addressLabel...)))
}

// Unknown returns how many requests have got UnknownKey.
func (c *Finder) Unknown() uint64 { return c.unknown.Load() }

// Trusted returns the networks of the trusted proxies. The caller must not modify them.
func (c *Finder) Trusted() []netip.Prefix { return c.trusted.Networks() }

// Trusts reports whether addr is a trusted proxy.
func (c *Finder) Trusts(addr netip.Addr) bool { return c.trusted.Contains(addr) }

// forwardedClient returns the client's address from the lines of the forwarding header that a
// trusted peer sent. It takes linear time.
func (c *Finder) forwardedClient(lines []string, peer netip.Addr) netip.Addr {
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
