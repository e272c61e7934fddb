// Package token handles the secrets and IDs that a node exchanges with its clients.
//
// A [Signer] signs what a node hands out and takes back later, perhaps on another node: the
// leases of concurrency limits and the receipts of estimated costs. A signed token is readable,
// and cannot be made or changed without the cluster's key. Whoever has it may use it.
//
// A [List] checks bearer tokens in constant time. [RandomID] makes the IDs of holds, leases and
// receipts.
package token
