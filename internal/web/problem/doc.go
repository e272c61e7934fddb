// Package problem writes error responses in the format of RFC 9457.
//
// A decoder that finds a bad value returns [Invalid] with the name of its field. Each enclosing
// decoder adds its own name with [PrefixField], which gives a path such as "checks[3].cost". The
// handler passes the error to [Of], which chooses the status, and sends the result with [Write].
//
// The text of an error reaches the client unchanged, so it must not contain a secret.
package problem
