// Package durableshare runs a node's [offline.Machine]. It adds the lock, the clock, the disk and the network.
//
// [Share.Do] decides a check of a policy with on_unreachable: share while its owner cannot. It asks the
// copies that the node reaches what the key has left, and stores the check before it answers. The
// policy's other limits go to the ordinary share. [Share.Settle] and [Share.Void] add the other calls that
// an owner must get later, and share.Deliver delivers them all through [Share.Pass].
//
// Every node has a Share for its voids. Only a member of a cluster that has a data directory admits
// checks and keeps settlements.
package durableshare
