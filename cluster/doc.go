// Package cluster decides which node counts a key, and asks it.
//
// A call enters at [Router.Do], which takes one [View] (ring, sessions) and
// finds the owner of the call's subject. If this node has its counters, the
// [Owner] decides from its table; otherwise the owner's [Peer] carries the call,
// and on the other side it reaches that node's Owner, which has no way to
// forward it again. A node that has not got the counters answers who has
// ([*ElsewhereError]), and the router asks that one. When the owner
// cannot be asked in time the router returns one typed error
// ([*UnreachableError]), and the caller applies the policy's failure mode;
// [Share] is the one that counts.
//
// Beside it, [Membership] listens to gossip, merges the placement (who owns
// partitions), opens and closes sessions, and swaps Views.
//
// [Overrides] are the same on every node, whoever owns what: each holds them
// all, and tells the others what is new over the sessions that there are.
//
// [Custody] sees to it that the counters of every key are with one node, and
// brings them to the owner when the placement changes.
//
// Guaranteed: while members reach each other, every key has one counter, so its
// limit is exact, whoever joins or leaves. At any time at most one node decides for
// a key by its whole limit. Not guaranteed: that a node which acts for another knows
// what that one admitted in its last 20 ms.
//
// This package declares the released API. The types are thin wrappers around the
// packages in cluster/internal: route, custody, membership, fallback and overrides.
package cluster
