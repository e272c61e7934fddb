package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var (
	acquireNames = []string{"policy", "key", "attributes", "limit", "cost", "costs", "amounts", "receipt", "ttl_ms", "id"}
	renewNames   = []string{"lease", "ttl_ms"}
	releaseNames = []string{"lease"}
)

// acquire serves POST /v1/acquire. The client must renew the lease itself.
func (a *API) acquire(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	c, ok := a.readCheck(buf, w, r, decodeAcquire)
	if !ok {
		return
	}
	grant, err := a.grant(budget.CallerContext(r), &c.Request)
	c.restoreZeroCost(&grant.Decision)
	switch {
	case errors.Is(err, policy.ErrInput):
		response.WriteProblem(w, response.ProblemOf(err))
	case grant.Token == "":
		a.writeDecision(w, buf, &grant.Decision, response.StatusOf(&grant.Decision), failureField(&grant.Decision, err), a.strictnessField(r))
	default:
		a.writeDecision(w, buf, &grant.Decision, http.StatusOK, leaseFields(&grant), a.strictnessField(r))
	}
}

// grant acquires a lease, and releases it again if the caller has gone. With an ID, the node
// undoes the call itself.
func (a *API) grant(ctx context.Context, r *policy.Request) (policy.Grant, error) {
	grant, err := a.node.Grant(ctx, *r)
	if grant.Token != "" && ctx.Err() != nil && r.ID == "" {
		_, _ = a.node.Release(context.WithoutCancel(ctx), grant.Token) // cannot fail for a valid token
	}
	return grant, err
}

// renew serves POST /v1/renew.
func (a *API) renew(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	l, ok := decodeBody(buf, w, r, decodeRenewal)
	if !ok {
		return
	}
	grant, err := a.node.Renew(r.Context(), l.token, l.ttl)
	switch {
	case err == nil:
		a.writeDecision(w, buf, &grant.Decision, http.StatusOK, leaseFields(&grant))
	case errors.Is(err, policy.ErrInput):
		response.WriteProblem(w, response.ProblemOf(err))
	case errors.Is(err, policy.ErrLapsed):
		response.WriteProblem(w, response.NewProblem(http.StatusGone, err.Error()))
	default:
		w.Header()["Retry-After"] = []string{"1"}
		response.WriteProblem(w, response.NewProblem(http.StatusServiceUnavailable, "not renewed; the lease holds until it expires, so try again before that: "+err.Error()))
	}
}

// release serves POST /v1/release. It responds with 200 even if a slot cannot be released yet,
// because the node keeps trying and the client need not.
func (a *API) release(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	l, ok := decodeBody(buf, w, r, decodeRelease)
	if !ok {
		return
	}
	released, err := a.node.Release(r.Context(), l.token)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	writeJSON(w, struct {
		Released bool `json:"released"`
	}{released})
}

// leaseFields returns the JSON fields of a lease, to add to its decision.
func leaseFields(g *policy.Grant) []byte {
	const otherBytes = 48
	b := httpsyntax.AppendString(make([]byte, 0, len(g.Token)+otherBytes), `"lease":`, g.Token)
	return appendMillis(b, `,"expires_in_ms":`, g.TTL.Truncate(time.Millisecond)) // rounded down, so the client renews in time
}

// decodeAcquire decodes the body of POST /v1/acquire. Cost 0 requires a receipt, and takes
// only the slot until that is settled.
func decodeAcquire(data []byte) (checkRequest, error) {
	r, err := jsonreader.New(data, exampleCheck)
	if err != nil {
		return checkRequest{}, err
	}
	c, err := readCheckObject(&r, acquireNames)
	if err == nil && c.free && !c.Receipt {
		err = response.Invalid("cost", "must be at least 1, or be settled with a receipt: whoever has a slot is not free")
	}
	return c, err
}

// leaseCall is the body of a renewal or release.
type leaseCall struct {
	token string
	ttl   time.Duration // 0: keep the lease's TTL
}

func decodeRenewal(data []byte) (leaseCall, error) { return decodeLease(data, renewNames) }

func decodeRelease(data []byte) (leaseCall, error) { return decodeLease(data, releaseNames) }

// decodeLease reads a body that names a lease.
func decodeLease(data []byte, names []string) (l leaseCall, err error) {
	r, err := jsonreader.New(data, `{"lease":"..."}`)
	if err != nil {
		return l, err
	}
	err = r.Object(names, func(name string) (err error) {
		if name == "lease" {
			l.token, err = r.Text(name)
		} else {
			l.ttl, err = readTTL(&r, name)
		}
		return err
	})
	if err == nil && l.token == "" {
		err = response.Invalid("lease", "is required: what the answer to /v1/acquire called so")
	}
	return l, err
}

// readTTL reads a duration in milliseconds. It clamps a large value to just above limiter.MaxTTL,
// so that it cannot overflow and is still refused.
func readTTL(r *jsonreader.Reader, field string) (time.Duration, error) {
	return readMillis(r, field, limiter.MaxTTL+time.Millisecond)
}

// readMillis reads a positive duration in milliseconds, and caps it at most.
func readMillis(r *jsonreader.Reader, field string, most time.Duration) (time.Duration, error) {
	ms, err := r.Integer(field)
	if err != nil {
		return 0, err
	}
	if ms < 1 {
		return 0, response.Invalid(field, fmt.Sprintf("must be at least 1, got %d", ms))
	}
	return time.Duration(min(ms, most.Milliseconds())) * time.Millisecond, nil
}
