// Package peering connects the packages cluster and transport, which do not import each
// other.
//
// [NewPeer] sends the router's calls over a transport session. On the other node,
// [Handler] passes them to the cluster.Owner. [Placement] lets sessions exchange the
// membership's state, and [Poll] keeps the idle sessions of a client node up to date.
package peering
