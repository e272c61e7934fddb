// Package peercall lets a node call named services on the other members of its cluster.
//
// A request travels as a message of the peer protocol, so it has that protocol's
// authentication and encryption. The receiver of messages must not block. A handler that may
// block therefore runs as a job, and the caller polls for the response:
//
//	request:  prefix, job ID, length of the service's name, name, body
//	poll:     prefix, job ID
//	answer:   prefix, status, then the response or the text of an error
//
// Owners are called over the sessions that forward checks. Nodes have no such session to a
// member in the client role, so the first call opens one, which is closed when it is idle.
//
// A request is never sent twice. After an error it may or may not have been handled.
package peercall
