package limitheader

// Dialect is a format of rate limit headers.
type Dialect string

// The dialects, which package httpapi documents.
const (
	IETF   Dialect = "ietf"
	IETF12 Dialect = "ietf12"
	Legacy Dialect = "legacy"
	X      Dialect = "x"
	None   Dialect = "none"
)

// MaxJitter is the largest Jitter of [Fields].
const MaxJitter = 0.1

// Fields selects the headers of a [Writer]. See httpapi.Fields.
type Fields struct {
	Dialects       []Dialect
	RetryAfterDate bool
	Jitter         float64
}
