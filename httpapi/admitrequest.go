package httpapi

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// proxySettingLine is the name of a header line by which an application says that its framework has a
// setting for proxies. It is not a field, because nodes of 0.7 refuse unknown fields. No client can send
// a header of this name.
const proxySettingLine = ":proxy-setting"

// describedRequest implements policy.Attributes for the request in a call of /v1/admit. It
// reads the request as the Go middleware does, and notes the withheld parts that are asked for.
type describedRequest struct {
	request.Attributes
	path   string // as sent, even if net/url would refuse it
	paths  httpsyntax.Paths
	ip     netip.Addr // the client's address, if the caller has found it
	custom map[string]string

	withheld          []string // the names of headers without their values, in any letter case
	hasQuery, hasBody bool
	needs             *needs // nil: nothing is missing

	// room is the memory that the other fields point to, so that it takes no allocations of its own.
	room struct {
		request  http.Request
		url      url.URL
		record   policy.ChargeRecord
		charges  [1]policy.ChargedCounter
		withheld [8]string
	}
}

// init prepares a zero describedRequest, which must not be copied afterwards.
func (d *describedRequest) init() {
	d.Record = &d.room.record
	d.Record.Own = d.room.charges[:0]
	d.withheld = d.room.withheld[:0]
}

// needs lists the parts of a request that the caller of /v1/admit must add.
type needs struct {
	Headers []string `json:"headers,omitempty"`
	Query   bool     `json:"query,omitempty"`
	// Body is the size of the largest body that is wanted.
	Body int `json:"body,omitempty"`
	// Fields are the body fields that policies read. The caller reduces a larger body to them.
	Fields []string `json:"fields,omitempty"`
}

// configure applies the node's settings, and requires the headers that are read whatever the
// policies are.
func (d *describedRequest) configure(client *request.ClientAddress, jwt *request.TokenSource, c *response.Origins) {
	d.Address = client
	d.JWT = jwt
	always := make([]string, 0, 6)
	always = append(always, "Content-Type", "Connect-Protocol-Version") // they identify gRPC and Connect calls
	if d.ip.IsValid() {
		d.Address = request.DirectClientAddress(client.Prefixes())
		d.Request.RemoteAddr = d.ip.String()
	} else {
		always = append(always, client.Header())
	}
	if client.AssumesLoopback() && slices.Contains(d.withheld, proxySettingLine) {
		d.Address = request.DirectClientAddress(client.Prefixes())
	}
	if c != nil {
		always = append(always, "Origin", response.RequestMethod, response.RequestHeaders)
	}
	d.require(needs{}, always...)
}

// require records n and the withheld ones among headers, unless something is missing already.
// What policies read after a missing part may be a fallback that they do not need.
func (d *describedRequest) require(n needs, headers ...string) {
	for _, name := range headers {
		if d.withholds(name) {
			n.Headers = append(n.Headers, strings.ToLower(name))
		}
	}
	if d.needs == nil && (n.Headers != nil || n.Query || n.Body > 0) {
		d.needs = new(n)
	}
}

// withholds reports whether the request has the named header, but the caller has left out its value.
func (d *describedRequest) withholds(header string) bool {
	return slices.ContainsFunc(d.withheld, func(name string) bool {
		return len(name) == len(header) && strings.EqualFold(name, header)
	})
}

func (d *describedRequest) Path() string            { return d.path }
func (d *describedRequest) Paths() httpsyntax.Paths { return d.paths }
func (d *describedRequest) Attr(name string) string { return d.custom[name] }

func (d *describedRequest) Header(name string) string {
	d.require(needs{}, name)
	return d.Attributes.Header(name)
}

func (d *describedRequest) Cookie(name string) string {
	d.require(needs{}, "Cookie")
	return d.Attributes.Cookie(name)
}

func (d *describedRequest) Query(name string) string {
	d.require(needs{Query: !d.hasQuery})
	return d.Attributes.Query(name)
}

func (d *describedRequest) BodyField(name string) []string {
	n := needs{Query: !d.hasQuery} // a form's fields may also be there
	if !d.hasBody && !httpsyntax.BodyEncoded(d.Request.Header) {
		n.Body = request.SmallBody
	}
	d.require(n, "Content-Encoding")
	return d.Attributes.BodyField(name)
}

func (d *describedRequest) Claim(name string) (value string, verified bool, err error) {
	if d.Token == nil {
		d.Token = d.JWT.Read(d, request.MaxKeyWait)
	}
	return d.Token.Claim(name)
}

var _ policy.Attributes = (*describedRequest)(nil)
