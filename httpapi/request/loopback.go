package request

import (
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
)

// loopback is trusted if the user has named no proxies. Only a process on the same host can connect from it.
var loopback = newProxies([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")})

// DefaultClientAddress is the Finder of middleware that has no option for addresses.
var DefaultClientAddress = &ClientAddress{trusted: loopback, assumesLoopback: true, header: xForwardedFor, prefixes: DefaultPrefixes}

// AssumesLoopback reports whether c trusts loopback because the user has named no proxies.
func (c *ClientAddress) AssumesLoopback() bool { return c.assumesLoopback }

// LoopbackWatch notices a proxy on the same host that does not write the forwarding header, such as
// nginx with a bare proxy_pass. Most requests then lack the header, and those that have it got it from
// their visitor. The zero value is ready for use, and is safe for concurrent use.
type LoopbackWatch struct{ seen atomic.Uint32 }

const (
	seenWithHeader uint32 = 1 << iota
	seenWithoutHeader
)

// Note records a request that c has counted by address. It returns true once, when requests from
// loopback have come both with and without the header.
func (w *LoopbackWatch) Note(c *ClientAddress, r *http.Request) (isMixed bool) {
	if !c.assumesLoopback {
		return false
	}
	kind := seenWithoutHeader
	if len(r.Header[c.header.name]) > 0 {
		kind = seenWithHeader
	}
	if w.seen.Load()&kind != 0 || !isFromThisHost(r) {
		return false
	}
	before := w.seen.Or(kind)
	return before != 0 && before&kind == 0
}

// isFromThisHost reports whether r has come from loopback or on a Unix socket.
func isFromThisHost(r *http.Request) bool {
	// Most servers never see such a request, so avoid parsing the usual addresses.
	first, _, isIPv4 := strings.Cut(r.RemoteAddr, ".")
	if isIPv4 && len(first) <= len("255") && first != "127" {
		return false
	}
	peer, hasPeer := ParseAddress(r.RemoteAddr)
	return peer.IsLoopback() || (!hasPeer && OnUnixSocket(r))
}
