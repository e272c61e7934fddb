package ipnet

import "net/netip"

// This file finds the IPv4 address of a client that appears under an IPv6 address.
//
// A dual-stack socket reports an IPv4 client as ::ffff:203.0.113.9, and a NAT64 translator with the
// well-known prefix (RFC 6052) as 64:ff9b::203.0.113.9. Keys have only the first 64 bits of an IPv6
// address, so all such clients would share one. A translator with a prefix of its own is not recognized.

var wellKnown = netip.MustParsePrefix("64:ff9b::/96")

// Unmap is like [netip.Addr.Unmap], but also converts an address that has the well-known prefix.
func Unmap(addr netip.Addr) netip.Addr {
	if !addr.Is6() || !wellKnown.Contains(addr) {
		return addr.Unmap()
	}
	bytes := addr.As16()
	ipv4 := netip.AddrFrom4([4]byte(bytes[12:]))
	if ipv4.IsLoopback() { // a translated client is never on this host, and must not be trusted as such
		return addr
	}
	return ipv4
}

// UnmapNetwork converts a network inside the well-known prefix to IPv4. The whole prefix stays as it
// is, because trusting or exempting it must not come to mean every IPv4 address.
func UnmapNetwork(network netip.Prefix) netip.Prefix {
	first := Unmap(network.Addr())
	if !first.Is4() || network.Bits() <= wellKnown.Bits() {
		return network
	}
	return netip.PrefixFrom(first, network.Bits()-wellKnown.Bits())
}
