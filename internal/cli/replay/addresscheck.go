package replay

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi/request"
)

const forwardedFor = "X-Forwarded-For"

// AddressCheck notices when the addresses that policies see are not those of clients.
type AddressCheck struct {
	header   string // http.client_ip_header
	requests int64
	missing  int64 // requests without an address
	// unheeded counts the requests whose forwarding header names another client, by header.
	unheeded [2]int64
	proxy    netip.Addr // the latest address of such a request
	// common is the address of most requests, if there is one, and lead is a lower bound
	// on its requests (Boyer and Moore's majority vote).
	common netip.Addr
	lead   int64
}

// NewAddressCheck returns a check for requests that were made with the same settings.
func NewAddressCheck(c *config.HTTP) *AddressCheck {
	return &AddressCheck{header: http.CanonicalHeaderKey(c.ClientIPHeader)}
}

// Headers returns the names of the headers that Add reads.
func (a *AddressCheck) Headers() []string { return []string{a.header, forwardedFor} }

// Add notes one request.
func (a *AddressCheck) Add(r *Request) {
	a.requests++
	addr := r.Addr()
	switch {
	case !addr.IsValid():
		a.missing++
		return
	case a.lead == 0:
		a.common = addr
		a.lead = 1
	case addr == a.common:
		a.lead++
	default:
		a.lead--
	}
	for i, name := range a.Headers() {
		value := r.Header(name)
		if value == "" {
			continue
		}
		var room [48]byte
		if origin, _, _ := strings.Cut(value, ","); !strings.Contains(origin, string(addr.AppendTo(room[:0]))) {
			a.unheeded[i]++
			a.proxy = addr
		}
		return
	}
}

// Missing returns the number of requests without an address.
func (a *AddressCheck) Missing() int64 { return a.missing }

// ProxyWarning says what to do if the addresses seem to be those of a proxy. Otherwise it is empty.
func (a *AddressCheck) ProxyWarning() string {
	proxy := a.proxy
	dominant := a.lead >= a.requests*8/10
	if dominant {
		proxy = a.common
	}
	const unheeded = "most requests were counted under an address such as %s although %s names another client; " +
		"if that is a proxy, list it under http.trusted_proxies in --config"
	switch {
	case a.unheeded[0] > a.requests/2:
		return fmt.Sprintf(unheeded, proxy, a.header)
	case a.unheeded[1] > a.requests/2:
		return fmt.Sprintf(unheeded+" and check http.client_ip_header", proxy, forwardedFor)
	case dominant && a.requests >= 100 && request.IsInternal(proxy):
		return fmt.Sprintf("nearly all requests come from %s; if that is a proxy, log the client's address and map it with --field ip=FIELD, "+
			"such as ip=extra2 for the second value after the user agent", proxy)
	}
	return ""
}
