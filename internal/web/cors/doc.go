// Package cors lets browser scripts read the limiter's refusals and rate limit headers.
//
// For an admitted request, [Origins.Admit] exposes the rate limit headers, and [KeepExposed] keeps
// the application from overwriting that. For a refused one, [Origins.Refuse] grants access to the
// response, and may approve a preflight.
//
// The package never grants access to a response of the application.
package cors
