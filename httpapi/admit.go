package httpapi

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/web/charged"
	"github.com/murmurate/murmurate/policy"
)

// admission is the response of POST /v1/admit: what a middleware does with a request.
type admission struct {
	Allowed     bool            `json:"allowed"`
	Status      int             `json:"status"`
	Headers     [][2]string     `json:"headers"`
	Body        string          `json:"body"`
	DelayMS     int64           `json:"delay_ms"`
	Lease       string          `json:"lease,omitempty"`
	ExpiresInMS int64           `json:"expires_in_ms,omitempty"`
	Receipt     string          `json:"receipt,omitempty"`
	Charged     string          `json:"charged,omitempty"`
	Decision    json.RawMessage `json:"decision,omitempty"`
}

// admit serves POST /v1/admit, for middleware in other languages. If a policy reads a part of
// the request that the caller has withheld, it charges nothing and asks for that part.
func (a *API) admit(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	c, ok := decodeBody(buf, w, r, decodeAdmit)
	if !ok {
		return
	}
	if c.free {
		writeAdmission(w, newRecorder().admission(true), c.described)
		return
	}
	described := c.described
	described.configure(a.client, a.jwt, a.cors)
	if c.DefaultKey == "" {
		c.DefaultKey = policy.JoinKey(policy.KeyPart{Kind: policy.KeyIP, Value: described.IPKey()})
	}
	set := a.node.Policies()
	applied := matchAhead(nil, set, &c.Request)
	if described.needs != nil {
		if described.needs.Body > 0 {
			described.needs.Fields = set.BodyFields()
		}
		writeJSON(w, map[string]*needs{"needs": described.needs})
		return
	}
	if peer, _ := parseNode(described.request.RemoteAddr); !described.ip.IsValid() && a.client.mayBeProxy(described.request, peer) {
		a.reportIgnoredAddress(described.request, peer)
	}
	var grant policy.Grant
	var err error
	if takesSlots(applied) {
		grant, err = a.grant(r.Context(), &c.Request)
	} else {
		grant.Decision, err = a.node.Check(r.Context(), c.Request)
	}
	writeAdmission(w, a.admissionOf(described, &grant, err), described)
}

// writeAdmission responds with out, and tells the next middleware what the request has been charged.
func writeAdmission(w http.ResponseWriter, out *admission, request *describedRequest) {
	if out.Allowed {
		out.Charged = charged.Encode(request.charged.All())
	}
	writeJSON(w, out)
}

// admissionOf records what a [Middleware] sends for a request after the given result of its check.
func (a *API) admissionOf(described *describedRequest, grant *policy.Grant, err error) *admission {
	r := described.request
	w, d := newRecorder(), &grant.Decision
	if errors.Is(err, policy.ErrInput) {
		a.middleware.refuseInput(w, r, err)
		return w.admission(false)
	}
	limits := mergeLimits(nil, unreported(d, described.charged))
	a.headers.writeLimits(w.header, limits)
	if !d.Allowed {
		a.middleware.deny(w, r, d, limits)
	} else if len(limits) > 0 {
		a.cors.admit(w.header, r.Header)
	}
	out := w.admission(d.Allowed)
	out.DelayMS, out.Receipt = ceil(d.Delay, time.Millisecond), d.Receipt
	out.Lease, out.ExpiresInMS = grant.Token, grant.TTL.Milliseconds()
	out.Decision = addFields(appendDecision(nil, d), failureField(d, err))
	return out
}

// unreported returns an admitting decision without the limits that enclosing middleware has
// already put into the response's headers.
func unreported(d *policy.Decision, record *charged.Record) *policy.Decision {
	if !d.Allowed || !record.IsNested() {
		return d
	}
	rest := *d
	rest.Limits = slices.DeleteFunc(slices.Clone(d.Limits), func(l policy.LimitResult) bool {
		policyName, _, _ := strings.Cut(l.Name, "/")
		return record.Repeats(policyName)
	})
	return &rest
}

// recorder is a ResponseWriter that keeps the response.
type recorder struct {
	strings.Builder // the body
	header          http.Header
	status          int
}

func newRecorder() *recorder { return &recorder{header: make(http.Header), status: http.StatusOK} }

func (w *recorder) Header() http.Header    { return w.header }
func (w *recorder) WriteHeader(status int) { w.status = status }

// admission returns the recorded response.
func (w *recorder) admission(allowed bool) *admission {
	out := &admission{Allowed: allowed, Status: w.status, Headers: make([][2]string, 0, len(w.header)), Body: w.String()}
	for _, name := range slices.Sorted(maps.Keys(w.header)) {
		for _, value := range w.header[name] {
			out.Headers = append(out.Headers, [2]string{name, value})
		}
	}
	return out
}
