package response

import (
	"cmp"
	"net/http"
	"strconv"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/denial"
)

// Refusal is the part of a denial that is not in the headers yet.
type Refusal struct {
	Problem     *Problem // its Status is the one to send
	HasBody     bool     // the policy has its own, which replaces the problem
	Body        string
	contentType string // empty: application/problem+json
	grpcCode    grpcCode
}

// prepare sets the headers of the denial d in h, and returns the status and body to send. The
// rate limit headers are set already. request is what the policies saw.
func (f *Responder) prepare(h http.Header, r *http.Request, request RequestLine, d *policy.Decision, limits []Limit) Refusal {
	f.Headers.WriteRetryAfter(h, limits)
	DiscourageRetry(h, RetryAfter(limits))
	h["Cache-Control"] = httpsyntax.NoStore
	response := Refusal{Problem: f.problemOf(d, limits), grpcCode: grpcResourceExhausted}
	if Undecided(d) { // a policy's own text would blame the client
		response.grpcCode = grpcUnavailable
		return response
	}
	if GRPCTypeOf(r) != "" {
		// gRPC-Web clients go by a status other than 200, and only 429 means RESOURCE_EXHAUSTED.
		response.Problem.Status = http.StatusTooManyRequests
	}
	custom := f.customDenial(d.Policy)
	if custom == nil {
		return response
	}
	values := f.templateValues(h, request, d, limits)
	for name := range custom.Headers(values) {
		if name != "Vary" && name != "Set-Cookie" { // other layers also add to these
			delete(h, name)
		}
	}
	for name, value := range custom.Headers(values) {
		h[name] = append(h[name], value)
		f.CORS.Expose(h, r.Header, name)
	}
	response.Body, response.HasBody = custom.Body(values)
	response.contentType = custom.ContentType()
	return response
}

// maxRetrySeconds is the longest wait that an SDK should sleep through. It covers a limit per
// minute, and is the longest Retry-After that OpenAI's SDK for Node.js honors.
const maxRetrySeconds = 60

// shouldNotRetry is shared by all responses, to save an allocation.
var shouldNotRetry = []string{"false"}

// DiscourageRetry tells the OpenAI and Anthropic SDKs to report a refusal at once if its wait is
// long or is NoRetry. Otherwise they sleep for days, or retry too early to succeed.
func DiscourageRetry(h http.Header, waitSeconds int64) {
	if waitSeconds == NoRetry || waitSeconds > maxRetrySeconds {
		h["X-Should-Retry"] = shouldNotRetry
	}
}

// RequestLine is the method and path of the client's request.
type RequestLine interface {
	Method() string
	Path() string
}

// ownLine is the RequestLine of a request that the client has sent itself.
type ownLine struct{ request *http.Request }

func (l ownLine) Method() string { return l.request.Method }
func (l ownLine) Path() string   { return l.request.URL.EscapedPath() }

// templateValues returns the values for the placeholders of a custom denial.
func (f *Responder) templateValues(h http.Header, request RequestLine, d *policy.Decision, limits []Limit) *denial.Values {
	v := f.Headers.DenialValues(h, limits)
	v.Status = strconv.Itoa(StatusOf(d))
	v.Policy = d.Policy
	v.Method = request.Method()
	v.Path = request.Path()
	return v
}

// Write sends the denial, as an error of the protocol if r is a gRPC or Connect call.
func (d *Refusal) Write(w http.ResponseWriter, r *http.Request) {
	if contentType := GRPCTypeOf(r); contentType != "" {
		writeGRPC(w, d.Problem.Status, contentType, d.grpcCode, d.Problem.Detail)
		return
	}
	if contentType := connectTypeOf(r); contentType != "" {
		writeConnect(w, d.Problem.Status, contentType, d.grpcCode, d.Problem.Detail)
		return
	}
	body := []byte(d.Body)
	if d.HasBody {
		w.Header().Set("X-Content-Type-Options", "nosniff")
	} else {
		body = d.Problem.EncodeForCaller()
	}
	WriteProblemHead(w, d.Problem.Status, cmp.Or(d.contentType, ProblemMediaType), len(body))
	if r.Method != http.MethodHead {
		_, _ = w.Write(body) // fails only if the client has gone
	}
}

// WriteRefusalProblem answers r with p: in its own protocol to a gRPC or Connect caller, and without a body to HEAD.
func WriteRefusalProblem(w http.ResponseWriter, r *http.Request, p *Problem) {
	(&Refusal{Problem: p, grpcCode: grpcCodeOf(p.Status)}).Write(w, r)
}
