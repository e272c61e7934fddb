package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"strings"

	"github.com/murmurate/murmurate/client/remote"
	"github.com/murmurate/murmurate/policy"
)

// StatusError is an HTTP response that is not the expected answer, such as 401 for a wrong token.
type StatusError struct {
	// Status is the HTTP status code.
	Status int
	// Detail says what to change. It may be empty.
	Detail string

	field string
}

// Error joins status and detail.
func (e *StatusError) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("%s (%d): %s", http.StatusText(e.Status), e.Status, e.Detail), ": ")
}

// isProblem reports whether a response is a problem document, as a node's errors are.
func isProblem(h http.Header) bool {
	kind, _, _ := mime.ParseMediaType(h.Get("Content-Type"))
	return kind == "application/problem+json"
}

func statusError(r *remote.Response) *StatusError {
	var p struct{ Detail, Field string }
	switch {
	case isProblem(r.Header):
		_ = json.Unmarshal(r.Body, &p) // without a detail, the status is enough
	case r.Status/100 == 3:
		p.Detail = "redirects are not followed: give the address of the node itself"
	case r.Status < http.StatusInternalServerError:
		p.Detail = "the response is not from a Murmurate node"
	}
	// A node also answers 404 for an unknown policy or override.
	lacksPath := r.Status == http.StatusNotFound && (!isProblem(r.Header) || strings.HasPrefix(p.Detail, remote.NoSuchPath))
	if lacksPath {
		p.Detail = cmp.Or(remote.ExplainPath(r.Server, r.Target), p.Detail)
	}
	return &StatusError{Status: r.Status, Detail: p.Detail, field: p.Field}
}

// orInput returns the policy.InputError that e stands for, or e.
func (e *StatusError) orInput() error {
	if e.field == "" || (e.Status != http.StatusBadRequest && e.Status != http.StatusNotFound) {
		return e
	}
	return &policy.InputError{Field: e.field, Detail: strings.TrimPrefix(e.Detail, e.field+": "), Unknown: e.Status == http.StatusNotFound}
}

// notExecuted reports whether a response proves that its request was not executed. A
// proxy may send 502, 503 and 504 after it has forwarded a request, and 303 follows an
// executed one.
func notExecuted(r *remote.Response) bool {
	switch r.Status {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusTemporaryRedirect, http.StatusPermanentRedirect,
		http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound,
		http.StatusMethodNotAllowed, http.StatusProxyAuthRequired, http.StatusRequestEntityTooLarge,
		http.StatusUnsupportedMediaType, http.StatusMisdirectedRequest, http.StatusTooManyRequests:
		return true
	}
	return r.Status == http.StatusServiceUnavailable && isProblem(r.Header)
}

// unavailableError is ErrUnavailable with its cause.
type unavailableError struct {
	cause     error
	uncertain bool
}

// unavailable converts an error of the pool.
func unavailable(err error) error {
	if failure, ok := errors.AsType[*remote.Error](err); ok {
		return &unavailableError{failure.Err, failure.Uncertain}
	}
	return err
}

// refusedOrUnavailable is unavailable for a request that every valid token permits.
func refusedOrUnavailable(err error) error {
	failure, ok := errors.AsType[*remote.Error](err)
	if ok && failure.Response.DeniesAccess() {
		return &tokenError{statusError(failure.Response), failure.Uncertain}
	}
	return unavailable(err)
}

// tokenError is the error of a call whose token was refused. It is a policy.ErrInput, so that no failure mode
// decides the call: waiting would not end such an outage.
type tokenError struct {
	status    *StatusError
	uncertain bool // another address may have executed the call
}

func isTokenError(err error) bool {
	_, ok := errors.AsType[*tokenError](err)
	return ok
}

func (e *tokenError) input() *policy.InputError {
	return &policy.InputError{Field: "token", Detail: "the rate limiter refuses this client: " + e.status.Error()}
}

func (e *tokenError) Error() string { return e.input().Error() }

func (e *tokenError) Unwrap() []error { return []error{e.input(), e.status} }

func (e *tokenError) Is(target error) bool {
	return e.uncertain && (target == ErrUncertain || target == policy.ErrMaybeApplied)
}

// interrupted is the error of a call whose context ended.
func interrupted(ctx context.Context, sent bool) error { return &unavailableError{ctx.Err(), sent} }

func (e *unavailableError) Error() string {
	text := ErrUnavailable.Error() + ": " + e.cause.Error()
	if e.uncertain {
		text += " (" + ErrUncertain.Error() + ")"
	}
	return text
}

func (e *unavailableError) Unwrap() error { return e.cause }

func (e *unavailableError) Is(target error) bool {
	if target == ErrUncertain || target == policy.ErrMaybeApplied {
		return e.uncertain
	}
	return target == ErrUnavailable
}

// overloadError is the error of a check that has got no answer because of a flood, or a lack of CPU.
type overloadError struct{ error }

func (e overloadError) Error() string {
	return e.error.Error() + "; this process or the nodes are overloaded"
}

func (e overloadError) Unwrap() error { return e.error }

func (overloadError) Is(target error) bool { return target == policy.ErrOverloaded }
