package httpapi

import (
	"context"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/policy"
)

// admitCall is the body of POST /v1/admit or an item of a batch, and then its outcome.
type admitCall struct {
	checkRequest
	described describedRequest // the check's Attributes
	// rate and name describe a limit that applies instead of the policies, if hasRate is set.
	rate, name string
	hasRate    bool
	// lacksKey is set if the application has a key function, and that has returned nothing.
	lacksKey bool

	// invalid is the error of a call that gets a problem instead of an answer.
	invalid error
	// untrustedProxy is set if the request may have been counted by the address of a proxy.
	untrustedProxy bool
	// noAddress is set if the request is counted by its client's address, but has none.
	noAddress bool
	// needsLease is set if a concurrency limit applies.
	needsLease bool
	// grant and checkErr are what the node has returned.
	grant    policy.Grant
	checkErr error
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
	c.CachesDenials = cachesDenials(r)
	if a.prepareAdmit(c) {
		a.decideAdmit(budget.CallerContext(r), c)
	}
	if c.invalid != nil {
		response.WriteProblem(w, response.ProblemOf(c.invalid))
		return
	}
	buf.response = a.appendAnswer(buf.response, c, &buf.recorder)
	buf.response = addFields(buf.response, a.strictnessField(r))
	buf.response = append(buf.response, '\n')
	writeEncoded(w, buf.response)
}

// prepareAdmit completes the check of c, and reports whether the node must decide it. If not, the
// call is invalid, is free, or lacks a part of the request.
func (a *API) prepareAdmit(c *admitCall) bool {
	if c.invalid == nil && c.hasRate {
		c.invalid = a.setRouteLimit(c)
	}
	if c.invalid != nil || c.free {
		return false
	}

	described := &c.described
	described.configure(a.client, a.jwt, a.cors)
	mayUseAddress := c.DefaultKey == "" || !c.hasRate
	switch {
	case c.hasRate && c.lacksKey:
		c.DefaultKey = request.FallbackKey(described)
	case c.DefaultKey == "":
		c.DefaultKey = policy.JoinKey(policy.KeyPart{Kind: policy.KeyIP, Value: described.IPKey()})
	}
	if c.hasRate {
		c.Key = c.DefaultKey // an inline limit builds no key of its own
		c.noAddress = request.LacksAddress(c.Key)
	} else {
		c.matchPolicies(a.node.Policies())
	}
	if described.needs != nil {
		return false
	}

	if mayUseAddress && !described.ip.IsValid() {
		c.untrustedProxy = a.examineAdmitted(described)
	}
	return true
}

var errRatesOff = response.Invalid("rate", "needs inline limits, which are disabled: set http.inline_limits to true, or use a policy")

// setRouteLimit makes the rate and name of c the limit of its check.
func (a *API) setRouteLimit(c *admitCall) error {
	if !a.inlineLimits.Load() {
		return errRatesOff
	}
	limit, err := a.routeLimits.Get(c.rate, c.name)
	if err == nil {
		limit.ApplyTo(&c.Request)
	}
	return err
}

// matchPolicies finds out whether the policies need a lease, a missing address, or a withheld part of the request.
func (c *admitCall) matchPolicies(set *policy.Set) {
	var room [response.UsualLimits]policy.Applied
	applied := policy.MatchAhead(room[:0], set, &c.Request)
	c.needsLease = policy.TakesSlots(applied)
	c.noAddress = request.AnyLacksAddress(applied)
	missing := c.described.needs
	if missing != nil && missing.Body > 0 {
		missing.Fields = set.BodyFields()
	}
}

// decideAdmit has the node decide a prepared call.
func (a *API) decideAdmit(ctx context.Context, c *admitCall) {
	if c.needsLease {
		c.grant, c.checkErr = a.grant(ctx, &c.Request)
	} else {
		c.grant.Decision, c.checkErr = a.node.Check(ctx, c.Request)
	}
}
