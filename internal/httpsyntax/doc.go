// Package httpsyntax reads the parts of an HTTP request that limits depend on: the URL,
// cookies, credentials, body fields and the origin. It also reads the wait in a response (retryafter.go),
// and builds header values and JSON (append.go).
//
// It is as tolerant as common servers are. net/http drops cookies and parameters with unusual
// characters, but other servers accept them, and a limiter must tell such values apart.
//
// The package does not know how the application parses a body, and a client must not be able
// to show the limiter one value and the application another. So [ReadBodyField] reads JSON and
// forms in every way that a common server might, and returns all the values it finds. If some
// server could find a value that this package cannot read, it returns none. It does not know
// the aliases that an application defines for a field.
package httpsyntax
