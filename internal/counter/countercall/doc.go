// Package countercall puts operations on a plain counter, or a Redis program, into a limiter.Call,
// so that they take the same route as any check.
//
// Such a call receives its own outcome: each counter.Op gets its Result, and a keyspace.Program its
// Status and Reply. The outcome is valid only if the call returns no error. The call's limiter.Results
// are always allowed, and only their Source has a meaning.
package countercall
