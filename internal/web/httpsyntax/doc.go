// Package httpsyntax reads parts of HTTP requests as tolerant servers do. net/http drops
// cookies and parameters with unusual characters, but other servers accept them, and a
// limiter must tell such values apart.
package httpsyntax
