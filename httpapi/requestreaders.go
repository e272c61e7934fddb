package httpapi

import (
	"errors"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/policy"
)

const maxBodyLimit = 64 << 20

// requestReaders holds a middleware's settings for reading tokens and bodies.
type requestReaders struct {
	jwt          *request.TokenSource
	bodyLimit    int32 // 0: the default
	nilJWT       bool
	badBodyLimit bool
}

// misuse describes the first invalid setting, or returns "".
func (r *requestReaders) misuse() string {
	switch {
	case r.nilJWT:
		return "WithJWT needs the result of jwtclaims.New; check its error"
	case r.badBodyLimit:
		return "WithBodyLimit needs a size from 1 byte to 64 MiB"
	}
	return ""
}

// TokenVerifier verifies the JSON Web Tokens of requests. A *jwtclaims.Verifier is one.
type TokenVerifier = request.TokenVerifier

// newTokenSource returns a source that verifies with v, or nil if v is nil or a nil pointer.
func newTokenSource(v TokenVerifier) *request.TokenSource {
	if isNil(v) {
		return nil
	}
	return &request.TokenSource{Verifier: v}
}

// WithJWT verifies tokens with v, for policies that use jwt:CLAIM. A request with an
// invalid token is answered with 401, unless the policy's key has another alternative.
func WithJWT(v TokenVerifier) Option {
	source := newTokenSource(v)
	return func(s *settings) {
		s.readers.jwt = source
		s.readers.nilJWT = source == nil
	}
}

// WithBodyLimit sets the size of the largest body in which policies find body:FIELD,
// from 1 byte to 64 MiB. The default is 32 MiB. The fields of a larger body are unreadable
// ([policy.InputError.Unreadable]). A handler that runs can read the whole body in either case.
func WithBodyLimit(bytes int64) Option {
	return func(s *settings) {
		s.readers.bodyLimit = int32(bytes)
		s.readers.badBodyLimit = bytes < 1 || bytes > maxBodyLimit
	}
}

// AttributesOf returns r as the policies of a [Middleware] with these options see it,
// for use in a [policy.Request]. If a policy asks for body:FIELD, r.Body is read and
// replaced by a reader of the same content. The error is that of an invalid option.
func AttributesOf(r *http.Request, opts ...Option) (policy.Attributes, error) {
	s := newSettings(opts)
	if misuse := s.misuse(); misuse != "" {
		return nil, errors.New(misuse)
	}
	return s.attributesOf(r), nil
}

// addressFor returns how a middleware with these settings and key finds the client's address.
func (s *settings) addressFor(key Key) *request.ClientAddress {
	if own := key.ClientAddress(); own != nil && !s.hasAddress {
		return own
	}
	return s.address
}

// attributesOf returns r as a middleware with these settings reads it.
func (s *settings) attributesOf(r *http.Request) *request.Attributes {
	return &request.Attributes{Request: r, Address: s.address, Custom: s.attr, JWT: s.readers.jwt, BodyLimit: s.readers.bodyLimit}
}
