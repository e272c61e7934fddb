// Package durable holds the types that a call with a durable limit carries from the node that
// receives it to the ledger of its owner, and from there to the counter table.
package durable
