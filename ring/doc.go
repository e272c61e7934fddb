// Package ring assigns partitions of the key space to cluster members.
//
// Applications do not need this package, and its names can change in any release.
//
// [Build] turns a set of member IDs into an immutable [Ring]. The same IDs give the same owners on
// every node, regardless of earlier membership. [Partition] maps a key's hash to one of
// [Partitions] partitions, and [Ring.Owner] looks up that partition's owner in an array.
//
// The assignment uses buraksezer/consistent, which implements "Consistent Hashing with Bounded
// Loads" (Mirrokni, Thorup and Zadimoghaddam, 2016). Its parameters are part of the protocol: a
// node with different ones cannot join.
package ring
