// Package countercall puts operations on a plain counter into a limiter.Call, and reads their
// answers from its results. So they take the same route as any check.
//
// A counter has its own operation (limiter.Update, with counter.Op) and its own result
// (counter.Result). Between the table and the listener, that result is packed into the fields of
// a limiter.Result, because peer protocol 6 sends it so and a reply does not name its operation.
// Only this package unpacks it.
package countercall
