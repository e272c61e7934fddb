package httpapi

import "github.com/murmurate/murmurate/httpapi/response"

// Fields selects the headers that report limits to clients. The zero value sends only Retry-After, in seconds.
type Fields = response.Fields

// Dialect is a format of rate limit headers.
type Dialect = response.Dialect

// The dialects. Package response describes their headers.
const (
	IETF   = response.IETF
	IETF12 = response.IETF12
	Legacy = response.Legacy
	X      = response.X
	None   = response.None
)
