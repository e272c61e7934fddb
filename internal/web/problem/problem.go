package problem

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// Details is an error response (RFC 9457). Except on a denial, its type is about:blank and its
// title is the status text.
type Details struct { //nolint:errname // named as in the RFC, and mainly a response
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
	Conditions []Condition `json:"conditions,omitempty"`
}

// FieldError is one entry of Details.Errors.
type FieldError struct {
	Field  string `json:"field"`
	Detail string `json:"detail"`
}

// Condition is one readiness check of a node.
type Condition struct {
	Name   string `json:"name"`
	OK     bool   `json:"ok"`
	Detail string `json:"detail,omitempty"`
}

// New returns a problem of type about:blank.
func New(status int, detail string) *Details {
	return &Details{Type: "about:blank", Title: http.StatusText(status), Status: status, Detail: detail}
}

// Error lets a problem be returned as an error, which Of passes through.
func (p *Details) Error() string { return p.Detail }

// Of converts an error to a problem: a 4xx that says what to change for invalid input,
// and otherwise a 503.
func Of(err error) *Details {
	if p, ok := errors.AsType[*Details](err); ok {
		return p
	}
	input, ok := errors.AsType[*policy.InputError](err)
	if !ok {
		return New(http.StatusServiceUnavailable, err.Error())
	}
	p := New(http.StatusBadRequest, "")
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

// MediaType is the Content-Type of a problem.
const MediaType = "application/problem+json"

// Write answers with p and its status.
func Write(w http.ResponseWriter, p *Details) {
	body := p.encode()
	WriteHead(w, p.Status, MediaType, len(body))
	_, _ = w.Write(body) // fails only if the client has gone
}

func (p *Details) encode() []byte { return p.encodeWith("") }

// EncodeForCaller encodes p for a caller of the limited application. It repeats the detail as
// error.message, which is where the OpenAI and Anthropic SDKs look for the text of an error.
func (p *Details) EncodeForCaller() []byte { return p.encodeWith(p.Detail) }

// WriteHead sends the status and headers of an error whose body has length bytes.
func WriteHead(w http.ResponseWriter, status int, contentType string, length int) {
	h := w.Header()
	values := []string{contentType, strconv.Itoa(length)} // one allocation for both
	h["Content-Type"] = values[0:1:1]
	h["Content-Length"] = values[1:]
	h["Cache-Control"] = httpsyntax.NoStore
	w.WriteHeader(status)
}

// MaxErrors is the most errors that a response lists.
const MaxErrors = 100
