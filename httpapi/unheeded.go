package httpapi

import (
	"log/slog"
	"net/http"
	"net/netip"
	"time"
)

// unheeded counts the requests of gateways that name a client's address in
// vain, and tells the log: all clients of such a gateway share its own address,
// and nothing else would show it.
type unheeded struct {
	client *ClientAddress
	log    *slog.Logger
	throttle
}

// note looks at a request of a gateway.
func (u *unheeded) note(r *http.Request) {
	fault, peer := u.client.inVain(r)
	if fault == "" {
		return
	}
	u.client.unheeded.Add(1)
	skipped, ok := u.due(time.Now())
	if !ok {
		return
	}
	attrs := []any{"more_since_last_line", skipped}
	if peer.IsLoopback() || peer.IsPrivate() { // of a machine of the operator's, and of no person
		attrs = append(attrs, "gateway", peer)
	}
	u.log.WarnContext(r.Context(), fault, attrs...)
}

// inVain says why the client's address that r names does not count, and whose
// request r is. It is empty if r names none, or one that does count.
func (c *ClientAddress) inVain(r *http.Request) (fault string, peer netip.Addr) {
	other := xForwardedFor.name
	if c.header.name == other || len(r.Header[other]) == 0 {
		other = forwarded.name
	}
	named, elsewhere := len(r.Header[c.header.name]) > 0, len(r.Header[other]) > 0
	if !named && !elsewhere {
		return "", peer
	}
	peer, ok := parseNode(r.RemoteAddr)
	switch {
	case !ok:
		return "", peer // such requests are counted as those without an address
	case !c.trusts(peer):
		return "the gateway is not in http.trusted_proxies, so all its clients share its address", peer
	case !named:
		return "the gateway sends client addresses in " + other + ", which is not http.client_ip_header, so all its clients share its address", peer
	}
	return "", peer
}
