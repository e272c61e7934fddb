// Package countercall puts operations on a plain counter into a limiter.Call, and reads their
// answers from its results. So they take the same route as any check.
package countercall
