package response

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/health"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// This file writes error responses in the format of RFC 9457.
//
// A decoder that finds a bad value returns [Invalid] with the name of its field. Each enclosing
// decoder adds its own name with [PrefixField], which gives a path such as "checks[3].cost". The
// handler passes the error to [ProblemOf], which chooses the status, and sends the result with [WriteProblem].
//
// The text of an error reaches the client unchanged, so it must not contain a secret.

// Problem is an error response (RFC 9457). Except on a denial, its type is about:blank and its
// title is the status text.
type Problem struct { //nolint:errname // named as in the RFC, and mainly a response
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	// Detail says what to change.
	Detail string `json:"detail"`
	// Field is the path of the invalid field, such as "checks[3].cost".
	Field string `json:"field,omitempty"`
	// Errors lists the invalid fields if there are several. Field names the first.
	Errors []FieldError `json:"errors,omitempty"`
	// Violated lists the limits that denied, by their names in the rate limit headers.
	Violated []string `json:"violated-policies,omitempty"`
	// Policy is the policy whose quota is used up.
	Policy string `json:"policy,omitempty"`
	// Cause is why the key's owner has not decided a denial.
	Cause string `json:"cause,omitempty"`
	// Conditions explain why a node is not ready.
	Conditions []health.Condition `json:"conditions,omitempty"`
}

// FieldError is one entry of Details.Errors.
type FieldError struct {
	Field  string `json:"field"`
	Detail string `json:"detail"`
}

// NewProblem returns a problem of type about:blank.
func NewProblem(status int, detail string) *Problem {
	return &Problem{Type: "about:blank", Title: http.StatusText(status), Status: status, Detail: detail}
}

// Error lets a problem be returned as an error, which Of passes through.
func (p *Problem) Error() string { return p.Detail }

// ProblemOf converts an error to a problem: a 4xx that says what to change for invalid input,
// and otherwise a 503.
func ProblemOf(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	input, ok := errors.AsType[*policy.InputError](err)
	if !ok {
		return NewProblem(http.StatusServiceUnavailable, err.Error())
	}
	p := NewProblem(http.StatusBadRequest, "")
	p.Field = input.Field
	errs := policy.InputErrors(err)
	var details []string
	for _, f := range errs[:min(len(errs), MaxErrors)] {
		details = append(details, detailOf(f))
		p.Errors = append(p.Errors, FieldError{f.Field, f.Detail})
	}
	if len(errs) > MaxErrors {
		details = append(details, "further errors are not listed")
	}
	p.Detail = strings.Join(details, "; ")
	if len(p.Errors) == 1 {
		p.Errors = nil
	}
	switch {
	case errors.Is(err, policy.ErrUnknownPolicy):
		p.Status = http.StatusNotFound
	case errors.Is(err, policy.ErrReceiptExpired):
		p.Status = http.StatusGone
	}
	p.Title = http.StatusText(p.Status)
	return p
}

// detailOf returns the message for f in a problem.
func detailOf(f *policy.InputError) string {
	if f.Field == "" {
		return "the body " + f.Detail
	}
	return f.Error()
}

// ProblemMediaType is the Content-Type of a problem.
const ProblemMediaType = "application/problem+json"

// WriteProblem answers with p and its status.
func WriteProblem(w http.ResponseWriter, p *Problem) {
	body := p.encode()
	WriteProblemHead(w, p.Status, ProblemMediaType, len(body))
	_, _ = w.Write(body) // fails only if the client has gone
}

func (p *Problem) encode() []byte { return p.encodeWith("") }

// EncodeForCaller encodes p for a caller of the limited application. It repeats the detail as
// error.message, which is where the OpenAI and Anthropic SDKs look for the text of an error.
func (p *Problem) EncodeForCaller() []byte { return p.encodeWith(p.Detail) }

// WriteProblemHead sends the status and headers of an error whose body has length bytes.
func WriteProblemHead(w http.ResponseWriter, status int, contentType string, length int) {
	h := w.Header()
	values := []string{contentType, strconv.Itoa(length)} // one allocation for both
	h["Content-Type"] = values[0:1:1]
	h["Content-Length"] = values[1:]
	h["Cache-Control"] = httpsyntax.NoStore
	w.WriteHeader(status)
}

// MaxErrors is the most errors that a response lists.
const MaxErrors = 100
