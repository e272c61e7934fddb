package httpapi

import (
	"cmp"
	"net/http"
	"strconv"

	"github.com/murmurate/murmurate/internal/web/denial"
	"github.com/murmurate/murmurate/internal/web/httptext"
	"github.com/murmurate/murmurate/internal/web/limitheader"
	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/policy"
)

// denialResponse is the part of a denial that is not in the headers yet.
type denialResponse struct {
	problem     *problem.Details // its Status is the one to send
	hasBody     bool             // the policy has its own, which replaces the problem
	body        string
	contentType string // empty: application/problem+json
	grpcCode    grpcCode
}

// denier prepares denials for the middleware and for gateways.
type denier struct {
	headers  *limitheader.Writer
	cors     *cors
	policies func() *policy.Set
	custom   setCache[map[string]*denial.Response]
}

func newDenier(headers *limitheader.Writer, cors *cors, policies func() *policy.Set) *denier {
	return &denier{headers: headers, cors: cors, policies: policies}
}

// prepare sets the headers of the denial d in h, and returns the status and body to send. The
// rate limit headers are set already. request is what the policies saw.
func (n *denier) prepare(h http.Header, r *http.Request, request requestLine, d *policy.Decision, limits []limitheader.Limit) denialResponse {
	n.headers.WriteRetryAfter(h, limits)
	discourageRetry(h, limitheader.RetryAfter(limits))
	h["Cache-Control"] = httptext.NoStore
	response := denialResponse{problem: n.problem(d, limits), grpcCode: grpcResourceExhausted}
	response.problem.Cause.Message = response.problem.Detail // so that encoding need not copy it
	if undecided(d) {                                        // a policy's own text would blame the client
		response.grpcCode = grpcUnavailable
		return response
	}
	if grpcTypeOf(r) != "" {
		// gRPC-Web clients go by a status other than 200, and only 429 means RESOURCE_EXHAUSTED.
		response.problem.Status = http.StatusTooManyRequests
	}
	custom := n.customDenial(d.Policy)
	if custom == nil {
		return response
	}
	values := n.templateValues(h, request, d, limits)
	for name := range custom.Headers(values) {
		if name != "Vary" && name != "Set-Cookie" { // other layers also add to these
			delete(h, name)
		}
	}
	for name, value := range custom.Headers(values) {
		h[name] = append(h[name], value)
		n.cors.expose(h, r.Header, name)
	}
	response.body, response.hasBody = custom.Body(values)
	response.contentType = custom.ContentType()
	return response
}

// maxRetrySeconds is the longest wait that an SDK should sleep through. It covers a limit per
// minute, and is the longest Retry-After that OpenAI's SDK for Node.js honors.
const maxRetrySeconds = 60

// shouldNotRetry is shared by all responses, to save an allocation.
var shouldNotRetry = []string{"false"}

// discourageRetry tells the OpenAI and Anthropic SDKs to report a refusal at once if its wait is
// long or is limitheader.NoRetry. Otherwise they sleep for days, or retry too early to succeed.
func discourageRetry(h http.Header, waitSeconds int64) {
	if waitSeconds == limitheader.NoRetry || waitSeconds > maxRetrySeconds {
		h["X-Should-Retry"] = shouldNotRetry
	}
}

// requestLine is the method and path of the client's request.
type requestLine struct{ method, path string }

// templateValues returns the values for the placeholders of a custom denial.
func (n *denier) templateValues(h http.Header, request requestLine, d *policy.Decision, limits []limitheader.Limit) *denial.Values {
	v := n.headers.DenialValues(h, limits)
	v.Status = strconv.Itoa(statusOf(d))
	v.Policy = d.Policy
	v.Method = request.method
	v.Path = request.path
	return v
}

// write sends the denial, as a gRPC status if r is a gRPC call.
func (d *denialResponse) write(w http.ResponseWriter, r *http.Request) {
	if contentType := grpcTypeOf(r); contentType != "" {
		writeGRPC(w, d.problem.Status, contentType, d.grpcCode, d.problem.Detail)
		return
	}
	body := []byte(d.body)
	if d.hasBody {
		w.Header().Set("X-Content-Type-Options", "nosniff")
	} else {
		body = d.problem.EncodeForCaller()
	}
	problem.WriteHead(w, d.problem.Status, cmp.Or(d.contentType, problem.MediaType), len(body))
	if r.Method != http.MethodHead {
		_, _ = w.Write(body) // fails only if the client has gone
	}
}

// refuse answers r with p: as a gRPC status to a gRPC caller, and without a body to HEAD.
func refuse(w http.ResponseWriter, r *http.Request, p *problem.Details) {
	(&denialResponse{problem: p, grpcCode: grpcCodeOf(p.Status)}).write(w, r)
}
