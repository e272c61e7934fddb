// Package unpriced settles the costs that have a price, for callers that cannot correct the others.
// Middleware settles after the response, so one new field in a provider's usage report would
// otherwise leave every request at its estimate.
package unpriced
