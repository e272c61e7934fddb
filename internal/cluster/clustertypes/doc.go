// Package clustertypes holds the types that all parts of the cluster share: the [View] and its
// members, the [Peer] session, the [Clock], and the errors that cross package
// boundaries. It starts no goroutine and holds no protocol state.
package clustertypes
