package membership

import (
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// This file turns seeds, the entries of cluster.join, into addresses. A seed is an
// IP address or a host name, each with an optional port, or the name of DNS SRV records.

// The listen addresses of a node for which [ListensOnNetwork] is true. Go listens on
// both IPv4 and IPv6 for 0.0.0.0.
const (
	NetworkGossip = "0.0.0.0:7381"
	NetworkPeer   = "0.0.0.0:7382"
)

// ListensOnNetwork reports whether a node that was given no listen addresses listens beyond
// loopback. It does if it is to join another host, and has a secret to keep strangers out.
func ListensOnNetwork(seeds []string, secret string) bool {
	return secret != "" && slices.ContainsFunc(seeds, mayBeRemote)
}

// mayBeRemote reports, without asking DNS, whether seed can name another host.
func mayBeRemote(seed string) bool {
	if ip, err := netip.ParseAddr(SeedHost(seed)); err == nil {
		return !ip.IsLoopback() && !ip.IsUnspecified()
	}
	return MayBeStale(seed)
}

// MayBeStale reports whether DNS, which may have cached an old answer, gives the addresses of seed.
// It does not for an IP address or for localhost.
func MayBeStale(seed string) bool {
	host := SeedHost(seed)
	if _, err := netip.ParseAddr(host); err == nil {
		return false
	}
	name := strings.ToLower(strings.TrimSuffix(host, "."))
	local := name == "" || name == "localhost" || strings.HasSuffix(name, ".localhost")
	return !local
}

var srvName = regexp.MustCompile(`^_[\w-]+\._[\w-]+(\.[\w-]+)*\.?$`)

// IsSRV reports whether seed has the form _SERVICE._PROTOCOL.NAME of RFC 2782, without a port.
func IsSRV(seed string) bool { return srvName.MatchString(seed) }

// SeedHost returns seed without its port and without the brackets of an IPv6 address.
func SeedHost(seed string) string {
	if host, _, err := net.SplitHostPort(seed); err == nil {
		return host
	}
	return strings.Trim(seed, "[]")
}
