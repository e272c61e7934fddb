package httpapi

import (
	"net/http"
	"net/netip"
	"time"

	"github.com/murmurate/murmurate/httpapi/request"
)

// examineAdmitted reports whether the request in a call of /v1/admit seems to be counted by the address of a proxy.
func (a *API) examineAdmitted(d *describedRequest) (isProxy bool) {
	r := d.Request
	if a.loopback.Note(d.Address, r) {
		a.log.WarnContext(r.Context(), "requests from an application's own host come both with and without the forwarding header: "+
			"if its proxy does not write it, visitors can choose their address. Have the proxy write it, or trust no proxy with http.trusted_proxies: [none]",
			"header", d.Address.Header())
	}
	doubt := d.Address.Doubt(r, d.Addr())
	a.reportDoubt(r, doubt, d.Addr())
	return doubt != request.NoDoubt
}

// reportDoubt counts and logs a request that is counted by the address of a proxy. All clients of
// that proxy share its address, which is otherwise hard to notice.
func (a *API) reportDoubt(r *http.Request, doubt request.AddressDoubt, proxy netip.Addr) {
	if doubt == request.NoDoubt {
		return
	}
	a.client.CountIgnored()
	skipped, ok := a.ignoredAddresses.Due(struct{}{}, time.Now())
	if !ok {
		return
	}
	message := "a proxy is not in http.trusted_proxies, so all its clients share its address"
	if doubt == request.OtherHeader {
		message = "a proxy sends client addresses in another header than http.client_ip_header, so all its clients share its address"
	}
	attrs := []any{"more_since_last_line", skipped}
	if request.IsInternal(proxy) { // the operator's machine, so not personal data
		attrs = append(attrs, "proxy", proxy)
	}
	a.log.WarnContext(r.Context(), message, attrs...)
}
