package httpapi

import (
	"errors"
	"net/http"

	"github.com/murmurate/murmurate/policy"
)

const (
	defaultBodyLimit = 32 << 20
	maxBodyLimit     = 64 << 20
)

// requestReaders holds a middleware's settings for reading tokens and bodies. Every request
// copies it, so it is kept small.
type requestReaders struct {
	jwt          *tokenSource
	bodyLimit    int32 // 0: defaultBodyLimit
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

var errNoJWT = errors.New("a policy uses jwt:CLAIM, but the middleware cannot read tokens: pass it WithJWT")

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
	return &requestAttributes{request: r, address: s.address, attr: s.attr, readers: s.readers}, nil
}

// afterReading runs after the policies have read a middleware's request. It closes an HTTP/1
// connection whose body was partly read, and returns a message if a policy needs WithJWT.
func afterReading(w http.ResponseWriter, read policy.Attributes) (misuse string) {
	a, ok := read.(*requestAttributes)
	if !ok {
		return ""
	}
	if a.body != nil && a.body.partial && a.request.ProtoMajor == 1 {
		// Once Body is replaced, net/http no longer notices that a handler has left
		// part of it unread, and could take that part for the next request.
		w.Header().Set("Connection", "close")
	}
	if a.token != nil && a.readers.jwt == nil {
		return errNoJWT.Error()
	}
	return ""
}
