package httpapi

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// appendAnswer appends the JSON answer to a valid call: what the Go middleware would do with its
// request, or what the call lacks. It overwrites response.
func (a *API) appendAnswer(b []byte, c *admitCall, response *recorder) []byte {
	if c.described.needs != nil {
		encoded, _ := json.Marshal(map[string]*needs{"needs": c.described.needs}) // strings and numbers cannot fail
		return append(b, encoded...)
	}

	response.reset()
	d := &c.grant.Decision
	allowed := c.free
	decided := false
	if errors.Is(c.checkErr, policy.ErrInput) {
		a.responder.RefuseInput(response, c.described.Request, c.checkErr)
	} else if !c.free {
		a.recordDecision(response, c)
		allowed = d.Allowed
		decided = true
	}

	b = httpsyntax.AppendBool(b, `{"allowed":`, allowed)
	b = response.appendFields(b)
	b = httpsyntax.AppendInt(b, `,"delay_ms":`, httpsyntax.Ceil(d.Delay, time.Millisecond))
	b = appendNonEmpty(b, `,"lease":`, c.grant.Token)
	if c.grant.TTL >= time.Millisecond {
		b = httpsyntax.AppendInt(b, `,"expires_in_ms":`, c.grant.TTL.Milliseconds())
	}
	b = appendNonEmpty(b, `,"receipt":`, d.Receipt)
	if allowed {
		b = appendNonEmpty(b, `,"charged":`, policy.EncodeCharged(c.described.Record.All()))
	}
	if c.untrustedProxy {
		b = append(b, `,"untrusted_proxy":true`...)
	}
	if c.noAddress {
		b = append(b, `,"no_address":true`...)
	}
	if !a.trustsLoopback() {
		b = append(b, `,"loopback_untrusted":true`...)
	}
	if decided {
		b = append(b, `,"decision":`...)
		b = appendDecision(b, d)
		b = addFields(b, failureField(d, c.checkErr))
	}
	return append(b, '}')
}

// trustsLoopback reports whether a proxy on an application's own host may name a client.
// If not, the application must not believe one either while it counts without a node.
func (a *API) trustsLoopback() bool {
	return a.client.Trusts(netip.AddrFrom4([4]byte{127, 0, 0, 1})) || a.client.Trusts(netip.IPv6Loopback())
}

// appendNonEmpty is like httpsyntax.AppendString, but leaves out the field if s is empty.
func appendNonEmpty(b []byte, label, s string) []byte {
	if s == "" {
		return b
	}
	return httpsyntax.AppendString(b, label, s)
}

// recordDecision writes what the Go middleware sends after the decision of c.
func (a *API) recordDecision(w *recorder, c *admitCall) {
	r := c.described.Request
	d := c.grant.Decision
	if d.Allowed && c.described.Record.IsNested() {
		d.Limits = slices.DeleteFunc(slices.Clone(d.Limits), c.alreadyReported)
	}
	if c.hasRate {
		d.Policy = policy.InlineName // a policy of the same name must not supply its custom denial
	}

	answer := a.responder.SetHeaders(w.header, r, &d, nil, nil)
	if !d.Allowed {
		a.responder.Deny(w, r, &answer)
	}
}

// alreadyReported reports whether enclosing middleware has put l into the response's headers.
func (c *admitCall) alreadyReported(l policy.LimitResult) bool {
	policyName, _, _ := strings.Cut(l.Name, "/")
	return c.described.Record.Repeats(policyName)
}

// recorder is a ResponseWriter that keeps the response. Call reset before each use.
type recorder struct {
	strings.Builder // the body
	header          http.Header
	status          int
}

func (w *recorder) Header() http.Header    { return w.header }
func (w *recorder) WriteHeader(status int) { w.status = status }

func (w *recorder) reset() {
	if w.header == nil {
		w.header = make(http.Header)
	}
	clear(w.header)
	w.Reset()
	w.status = http.StatusOK
}

// appendFields appends the JSON fields status, headers and body. The headers are sorted by name.
func (w *recorder) appendFields(b []byte) []byte {
	const usualHeaders = 16 // more need an allocation
	names := make([]string, 0, usualHeaders)
	for name := range w.header {
		names = append(names, name)
	}
	slices.Sort(names)

	b = httpsyntax.AppendInt(b, `,"status":`, int64(w.status))
	b = append(b, `,"headers":[`...)
	opening := "["
	for _, name := range names {
		for _, value := range w.header[name] {
			b = httpsyntax.AppendString(b, opening, name)
			b = httpsyntax.AppendString(b, ",", value)
			b = append(b, ']')
			opening = ",["
		}
	}
	return httpsyntax.AppendString(b, `],"body":`, w.String())
}
