// Package spellings lets the members of a cluster agree on whether the spellings of a key may have separate counts.
//
// Releases up to 0.7 count a check with the key "acme" apart from requests with the key "attr:customer=acme". While
// such a node is a member, all nodes do the same. Afterwards they count both under the second key, and move the counts
// of the first there. Tables hold only fingerprints, so a count can move only when a caller names its key.
//
// A node must therefore look for such counts, which costs a call. It does so only if there can be any. For that, the
// members gossip and save the latest time at which some may have been stored: when a member ran 0.7, when a node
// started on a directory that 0.7 had written, or when a backup was restored. A cluster that has seen none of
// these never looks. In any other, each node remembers the keys at which it has looked.
package spellings
