package middleware

import (
	"github.com/murmurate/murmurate/httpapi/request"
)

// warnOfProxies warns if a decided request shows that a proxy is not set up as the middleware expects.
func (m *Limiter) warnOfProxies(a *request.Attributes) {
	finder, client := a.UsedAddress(&m.Key)
	if finder == nil {
		return
	}
	r := a.Request
	if !a.HasRouterAddress() && m.loopback.Note(finder, r) {
		m.Warn("requests from this host come both with and without the forwarding header: if your proxy does not write it, visitors can choose their address. "+
			"Have the proxy write it, or trust no proxy with httpapi.WithTrustedProxies(httpapi.NoProxies)", "header", finder.Header())
	}
	if !request.IsInternal(client) {
		return
	}
	switch finder.Doubt(r, client) {
	case request.UntrustedProxy:
		m.Warn("requests come through a proxy that is not trusted, so all its clients share one limit: list it in httpapi.WithTrustedProxies", "proxy", client)
	case request.OtherHeader:
		m.Warn("the proxy sends client addresses in another header, so all its clients share one limit: choose the header with httpapi.WithClientAddress",
			"proxy", client, "expected", finder.Header())
	case request.NoDoubt:
	}
}
