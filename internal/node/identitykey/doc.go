// Package identitykey derives the keys that must outlive a change of the cluster
// secret: the key of fingerprints, and the key that signs receipts and concurrency leases.
//
// Both derive from cluster.identity_key, or from cluster.secret if that is unset.
// [Key.Export] encodes them as a value for cluster.identity_key. That value reveals
// nothing about the secret, so its holder cannot join the cluster. The reverse is
// not promised: whoever knows the text that the keys derive from can compute them.
package identitykey
