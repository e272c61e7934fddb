package httpapi

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/internal/waiter"
	"github.com/murmurate/murmurate/policy"
)

var (
	errClientBatch = response.NewProblem(http.StatusBadRequest, "the body is not a batch of type "+wire.MediaType)
	errNotReleased = errors.New("a node that holds a slot is unreachable; the cluster keeps trying to release it")
)

// clientBatch serves POST /v1/check/batch for package client; see package wire. Once it has
// executed a call it answers 200, so any problem tells the client that nothing was charged.
func (a *API) clientBatch(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	calls, ok := readClientCalls(buf, w, r)
	if !ok {
		return
	}
	replies := a.execute(budget.CallerContext(r), r, buf, calls)
	encoded := make([][]byte, len(replies))
	for i := range replies {
		start := len(buf.response)
		buf.response = replies[i].Append(buf.response)
		encoded[i] = buf.response[start:]
	}
	a.writeReplies(w, r, encoded)
}

// readClientCalls reads the encoded calls of a batch. If that fails, it has answered and ok is false.
func readClientCalls(buf *buffers, w http.ResponseWriter, r *http.Request) (_ [][]byte, ok bool) {
	if _, err := buf.request.ReadFrom(http.MaxBytesReader(w, r.Body, maxBody)); errors.Is(err, budget.ErrFull) {
		response.WriteProblem(w, response.ProblemOf(err))
		return nil, false
	} else if err != nil {
		response.WriteProblem(w, errClientBatch)
		return nil, false
	}
	calls, err := wire.DecodeBatch(buf.request.Bytes())
	if err != nil {
		response.WriteProblem(w, errClientBatch)
		return nil, false
	}
	return calls, true
}

// execute runs the calls of a client's batch: the checks together, and each other call in its
// own goroutine. So does the check of nested middleware, which may have to wait for a refund, and
// one that may reserve.
func (a *API) execute(ctx context.Context, r *http.Request, buf *buffers, calls [][]byte) []wire.Reply {
	buf.beginBatch()
	buf.replies = append(buf.replies, make([]wire.Reply, len(calls))...)
	set := a.node.Policies()
	replies := buf.replies
	checks := make([]int, 0, len(calls))
	var others sync.WaitGroup
	for i, data := range calls {
		var call wire.Call
		switch {
		case !a.prepareCall(&call, data, set, &replies[i]):
		case call.Op == wire.Check && !call.Reserve && !policy.ChargeRecordOf(call.Request.Attributes).IsNested():
			buf.checks = append(buf.checks, call.Request)
			checks = append(checks, i)
		default:
			other := new(call) // only these are allocated
			others.Go(func() { replies[i] = a.executeOther(ctx, r, other) })
		}
	}
	if len(checks) > 0 {
		buf.outcomes = a.node.CheckAllInto(ctx, buf.outcomes, buf.checks)
	}
	for k, i := range checks {
		replies[i].Decision = buf.outcomes[k].Decision
		replies[i].Err = buf.outcomes[k].Err
		replies[i].SetCharged(buf.checks[k].Attributes)
	}
	others.Wait()
	return replies
}

// prepareCall decodes a call and reports whether to execute it. If not, reply says why.
func (a *API) prepareCall(call *wire.Call, data []byte, set *policy.Set, reply *wire.Reply) bool {
	reply.Err = call.Decode(data)
	if reply.Err != nil {
		return false
	}
	if call.Request.Limit != nil && !a.inlineLimits.Load() {
		reply.Err = errInlineOff
		return false
	}
	call.Request.Isolated = true
	call.Request.CachesDenials = true
	if call.Op == wire.ReportDenials {
		call.Op = wire.Check
	}
	if call.Snapshot == nil && call.Op != wire.Admit {
		return true
	}
	applied := policy.MatchAhead(nil, set, new(call.Request))
	if call.Snapshot != nil {
		reply.Missing = call.Snapshot.Missing()
	}
	if call.Op == wire.Admit {
		call.Op = wire.Check
		if policy.TakesSlots(applied) {
			call.Op = wire.Acquire
		}
	}
	return len(reply.Missing) == 0
}

// executeOther runs a call that is not decided with the batch's checks.
func (a *API) executeOther(ctx context.Context, r *http.Request, call *wire.Call) (reply wire.Reply) {
	switch call.Op {
	case wire.Check:
		reply.Decision, reply.Err = a.checkAlone(ctx, call)
	case wire.Settle:
		s := settlement{receipt: call.Token, cost: call.Request.Cost, costs: call.Request.Costs}
		reply.Decision, reply.Err = s.apply(ctx, a.node)
	case wire.SettleUsage:
		reply.Decision, reply.Err = usageSettlementOf(call).applyUsage(ctx, a.node)
	case wire.Renew:
		reply.Grant, reply.Err = a.node.Renew(ctx, call.Token, 0)
	case wire.Release:
		var released bool
		released, reply.Err = a.node.Release(ctx, call.Token)
		if reply.Err == nil && !released {
			reply.Err = errNotReleased
		}
	case wire.Pause:
		reply.Decision, reply.Err = a.pauseFor(ctx, r, call.Request)
	default:
		reply.Grant, reply.Err = a.grant(ctx, &call.Request)
	}
	reply.SetCharged(call.Request.Attributes)
	return reply
}

// checkAlone decides a check that is not decided with the others of its batch.
func (a *API) checkAlone(ctx context.Context, call *wire.Call) (policy.Decision, error) {
	if call.Reserve {
		return a.node.WaitCheck(waiter.WithOneAttempt(ctx), call.Request)
	}
	return a.node.Check(ctx, call.Request)
}

// writeReplies responds to package client. It includes the outline of the policies unless the
// client has the current version.
func (a *API) writeReplies(w http.ResponseWriter, r *http.Request, replies [][]byte) {
	outline := a.currentOutline()
	answer := wire.Answer{Version: outline.version, Replies: replies}
	if !strings.Contains(r.Header.Get(wire.KnownHeader), outline.version) {
		answer.Outline = outline.data
	}
	body := batchResponses.Get().(*[]byte)
	*body = answer.Append((*body)[:0])
	h := w.Header()
	h["Cache-Control"] = httpsyntax.NoStore
	h.Set("Content-Type", wire.MediaType)
	h.Set("Content-Length", strconv.Itoa(len(*body)))
	_, _ = w.Write(*body) // fails only if the client has gone
	if cap(*body) <= maxPooled {
		batchResponses.Put(body)
	}
}

// encodedOutline is what clients are told about one set of policies. Each part is encoded when a client first needs it.
type encodedOutline struct {
	set        *policy.Set
	strictness func() *strictness

	once    sync.Once
	version string
	data    []byte
}

// outlineOfPolicies returns the encodedOutline of the policies in force.
func (a *API) outlineOfPolicies() *encodedOutline {
	o := a.outline.Load()
	if set := a.node.Policies(); o == nil || o.set != set {
		o = &encodedOutline{set: set, strictness: sync.OnceValue(func() *strictness { return newStrictness(set) })}
		a.outline.Store(o)
	}
	return o
}

// currentOutline returns the outline of the policies in force. It hides what GET /v1/policies
// hides from a check token.
func (a *API) currentOutline() *encodedOutline {
	o := a.outlineOfPolicies()
	o.once.Do(func() {
		policies := slices.Clone(o.set.Policies())
		shown := make([]policyJSON, len(policies))
		for i := range policies {
			shown[i] = policyJSON{Match: policies[i].Match, Exempt: policies[i].Exempt, Cooldown: &cooldownJSON{Covers: policies[i].Cooldown.Covers}}
		}
		redact(shown)
		for i := range policies {
			policies[i].Match = shown[i].Match
			policies[i].Exempt = shown[i].Exempt
			policies[i].Cooldown.Covers = shown[i].Cooldown.Covers
		}
		o.version, o.data = wire.EncodeOutline(policies)
	})
	return o
}
