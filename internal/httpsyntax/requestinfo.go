package httpsyntax

import "errors"

// This file describes what middleware knows about a request beyond policy.Attributes.
//
// The limiter must read a request as the application does, and must know when it cannot. An
// implementation of policy.Attributes helps with that by implementing the interfaces of this
// file. All of them are optional.

// MaxOtherPaths bounds [Paths.Others].
const MaxOtherPaths = 8

// Paths holds the names that a request has in an application, besides the result of its Path
// method. All are percent-encoded.
type Paths struct {
	// App is the path without the prefix under which the application is deployed, and after
	// any rewriting. It is empty if that makes no difference.
	App string
	// Others are further names, such as the path within a mounted router. They need not identify
	// a route: /files/health is /health to the router of /files. So they exempt a request only
	// from a policy that they have made apply.
	Others []string
}

// Routed is a request that may have several paths.
type Routed interface {
	Paths() Paths
}

// BodyDoubt says why the application may read a body field differently. The zero value means that
// there is no doubt.
type BodyDoubt struct {
	// Cause is shown to the client, so it does not quote the request.
	Cause string
	// Unreadable is set if the body may hide any value. Otherwise the doubt is only whether the
	// application finds the field at all.
	Unreadable bool
}

// BodyDoubts is a request that can tell an absent body field from one that it cannot read.
type BodyDoubts interface {
	// BodyDoubt returns the doubt about a field. Call it after BodyField, if the request has that.
	BodyDoubt(field string) BodyDoubt
}

// ClaimLists is a request or token whose claims can be lists.
type ClaimLists interface {
	// ClaimList returns the elements of a claim, or nil if it is not a list in a valid token.
	// Call it after Claim, which verifies the token.
	ClaimList(name string) []string
}

// DefaultKeyed is a request from which a middleware has built the default key.
type DefaultKeyed interface {
	// AmbiguousKeyHeader returns the name of a header that the key leaves out because it has
	// several different values, or "".
	AmbiguousKeyHeader() string
}

// ErrSeveralTokens is the error of a claim if the request has different tokens. The application
// may accept any of them.
var ErrSeveralTokens = errors.New("the request has several different credentials: send one token")
