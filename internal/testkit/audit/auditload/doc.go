// Package auditload uses durable limits through the HTTP API as a billing application does, and has
// package audit judge the result. It runs on real or virtual time.
//
// [Callers] compares the books with each key's current usage. [Billing] also adjusts usage, and
// compares the books with the lists of /v1/usage across a period's end.
package auditload
