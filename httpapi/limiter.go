package httpapi

import (
	"context"
	"fmt"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/internal/middleware"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// LimiterNode is what a [Limiter] needs. *murmurate.Node and *client.Client implement it.
type LimiterNode interface {
	Checker
	// WaitCheck is like Check, but waits until the request is admitted, ctx ends, or waiting cannot help.
	WaitCheck(ctx context.Context, r policy.Request) (policy.Decision, error)
	// Reset clears the counters of a key.
	Reset(ctx context.Context, policyName, key string) (policy.Decision, error)
}

// Limiter limits anything that has a key, such as the text messages to a phone number. It is safe
// for concurrent use.
//
// Any text is a key. For a limit with only one counter, use a constant such as "all".
type Limiter struct {
	node        LimiterNode
	limit       inlineLimit
	failureMode *policy.Unreachable
	responder   *response.Responder
}

// NewLimiter returns a limiter that admits each key at a rate, which is written as for [Limit].
// node is a *murmurate.Node or a *client.Client.
//
//	sms := httpapi.NewLimiter(node, "sms", "3/h")
//	if d, _ := sms.Allow(ctx, phone); !d.Allowed {
//		sms.Deny(w, r, d)
//		return
//	}
//
// Limiters with the same name and period share their counters, also in other programs, unless only
// one of them has a burst. So does a [Limit] with [WithName] whose key comes from [ByFunc]. Operators
// know the limiter as the policy inline:NAME, and can look up, reset and override its keys.
//
// [WithBurst] makes the limiter a token bucket, and [WithFailureMode] decides while a key's owner is
// unreachable. The options for headers and denials apply to [Limiter.Deny].
//
// NewLimiter panics if an argument is invalid, or if an option sets a request's key, cost or rate.
func NewLimiter(node LimiterNode, name, rate string, opts ...Option) *Limiter {
	fail := func(misuse string) { panic(fmt.Sprintf("murmurate: Limiter(%q, %q): %s", name, rate, misuse)) }
	if s := newSettings(opts); s.selectsRequests() {
		fail("WithName, WithKey, WithRoute, WithRate, WithSkip and the options for costs are for middleware: remove them")
	}
	if isRate(name) && !isRate(rate) {
		fail("the name comes before the rate")
	}
	l, s, misuse := newInlineLimit(node, rate, append([]Option{WithName(name)}, opts...))
	if misuse != "" {
		fail(misuse)
	}
	l.warnIfAlone()
	return &Limiter{node: node, limit: l, failureMode: s.mode, responder: s.newResponder(node)}
}

func isRate(text string) bool {
	_, err := routelimit.ParseRate(text)
	return err == nil
}

// selectsRequests reports whether an option was given that a Limiter would have to ignore.
func (s *settings) selectsRequests() bool {
	choosesLimit := s.limit.key != nil || s.limit.hasName || s.limit.route != nil || s.limit.rate != nil || s.skip != nil
	choosesCost := s.cost != nil || s.after != nil || s.costs.before != nil || s.costs.after != nil || s.costs.reported
	return choosesLimit || choosesCost
}

// Allow charges one unit to key if the limit has room for it. A denial is not an error: see
// Decision.Allowed.
//
// You can act on the decision whatever the error is. A policy.ErrInput denies, and means that the
// call was invalid, or that the nodes refuse a client's token. Any other error says why the key's owner
// did not decide, and the failure mode has then decided. If ctx is canceled while the call waits for
// another node, the decision is a denial.
func (l *Limiter) Allow(ctx context.Context, key string) (policy.Decision, error) {
	return l.AllowN(ctx, key, 1)
}

// AllowN is like Allow, but charges all of the units or none. With 0 units it reports whether one
// unit would pass, and charges nothing. If the limit can never hold that many, the denial's RetryAfter
// is negative.
func (l *Limiter) AllowN(ctx context.Context, key string, units int64) (policy.Decision, error) {
	return policy.DecideUnits(ctx, l.node.Check, l.request(key), units)
}

// Peek returns what Allow would, and charges nothing.
func (l *Limiter) Peek(ctx context.Context, key string) (policy.Decision, error) {
	r := l.request(key)
	r.Peek = true
	return l.node.Check(ctx, r)
}

// Wait blocks until it has charged one unit to key. It returns an error as soon as waiting cannot
// help: when ctx ends, or would end before the limit has room, or with murmurate.ErrNever if the limit
// can never have room.
//
// Processes that wait for one key take turns only if the limiter has [WithBurst].
func (l *Limiter) Wait(ctx context.Context, key string) (policy.Decision, error) {
	return l.WaitN(ctx, key, 1)
}

// WaitN is like Wait for several units. With 0 units it waits for room, and charges nothing.
func (l *Limiter) WaitN(ctx context.Context, key string, units int64) (policy.Decision, error) {
	return policy.DecideUnits(ctx, l.node.WaitCheck, l.request(key), units)
}

// Reset gives key its whole limit again. Limiters with the same name keep the counters that they do
// not share with l. A client needs an admin token for a reset. Another node that has just denied
// the key may keep doing so for up to a second.
func (l *Limiter) Reset(ctx context.Context, key string) error {
	p := l.limit.inline.Policy()
	_, err := l.node.Reset(policy.Declare(ctx, p), p.Name, counterKey(key))
	return err
}

// Deny answers r as a [Limit] answers a request that it denies: with 429, Retry-After and the rate
// limit headers, or with 503 if the limiter could not decide. d must be a denial from this limiter.
func (l *Limiter) Deny(w http.ResponseWriter, r *http.Request, d policy.Decision) {
	if d.Allowed || d.Policy == "" {
		l.responder.ReportMisuse(w, r, "Limiter.Deny needs a denial, but the call was admitted or invalid: look at its decision and its error")
		return
	}
	middleware.Deny(l.responder, w, r, &d)
}

// request returns the check of a call.
func (l *Limiter) request(key string) policy.Request {
	l.limit.watchCluster()
	r := policy.Request{Key: counterKey(key), OnUnreachable: l.failureMode}
	l.limit.inline.ApplyTo(&r)
	return r
}

// counterKey is the key that [ByFunc] makes of a text. A text that looks like a fingerprint gets a
// prefix too, or resetting it would clear the counter of another key.
func counterKey(text string) string {
	if _, isFingerprint := limiter.ParseSubject(text); isFingerprint {
		return policy.JoinKey(policy.KeyPart{Kind: policy.KeyFunc, Value: text})
	}
	return policy.PlainKey(text)
}
