package httpapi

import (
	"net/http"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

// fromGoClient reports whether the body of r is in the protocol of package client.
func fromGoClient(r *http.Request) bool { return r.Header.Get("Content-Type") == wire.MediaType }

// readClientAdjustment reads what package client posts to /v1/adjust or, without costs, to /v1/erase.
// If that is invalid or lacks a value that the policy reads, it has answered and ok is false.
func (a *API) readClientAdjustment(buf *buffers, w http.ResponseWriter, r *http.Request) (_ policy.Adjustment, ok bool) {
	call, ok := readClientCall(buf, w, r)
	if !ok {
		return policy.Adjustment{}, false
	}
	adjustment := call.Adjustment()
	adjustment.Target.AddressBits = a.addressBits()
	if call.Snapshot != nil {
		wire.ReadAttributes(a.node.Policies(), &adjustment)
		if missing := call.Snapshot.Missing(); len(missing) > 0 {
			a.writeReply(w, r, &wire.Reply{Missing: missing})
			return policy.Adjustment{}, false
		}
	}
	return adjustment, true
}

// resetLimiter serves POST /v1/reset for a limiter of package client, which sends its own limits.
func (a *API) resetLimiter(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	call, ok := readClientCall(buf, w, r)
	if !ok {
		return
	}
	switch p := call.Inline(); {
	case p == nil:
		response.WriteProblem(w, response.ProblemOf(response.Invalid("limit", "is required in a body of this type")))
	case !a.inlineLimits.Load():
		response.WriteProblem(w, response.ProblemOf(errInlineOff))
	default:
		declared := r.WithContext(policy.Declare(r.Context(), p))
		a.reset(w, declared, &policy.Target{Policy: p.Name, Key: call.Request.Key})
	}
}

// readClientCall reads a batch of one call. If that fails, it has answered and ok is false.
func readClientCall(buf *buffers, w http.ResponseWriter, r *http.Request) (call wire.Call, ok bool) {
	calls, ok := readClientCalls(buf, w, r)
	if !ok {
		return call, false
	}
	if len(calls) != 1 || call.Decode(calls[0]) != nil {
		response.WriteProblem(w, errClientBatch)
		return call, false
	}
	return call, true
}

// writeReply answers a single call of package client.
func (a *API) writeReply(w http.ResponseWriter, r *http.Request, reply *wire.Reply) {
	a.writeReplies(w, r, [][]byte{reply.Append(nil)})
}
