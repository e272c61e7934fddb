// Package keyspace defines the values of the Redis and Envoy listeners, and what changes them: a [CounterOp]
// for a plain counter (counterop.go), and a program for any other value.
//
// Applications do not need this package, and its names can change in any release.
//
// A [Program] is a script or a sequence of commands on keys that have one owner. It travels to
// that owner in a limiter.Call. The table loads the keys' values, a [Runner] computes new ones and a
// reply, and the table stores them, all under one lock. A program that needs more time runs again
// without the lock, and its values are stored only if no other call has changed the keys meanwhile.
// A run has no effect but its result, so it can be stopped or repeated at any point.
//
// Only the Runner knows commands and Lua. It is linked with the Redis listener, so other programs
// can store and replicate values, but not use them.
//
// # Encoding
//
// The Data of a collection is stored on disk and sent between nodes, so its encoding must not
// change. It is a sequence of one or more elements:
//
//	offsets   for each element, its position in Data, as a little-endian uint32
//	elements  their bytes; each ends where the next begins, and the last ends with Data
//
// The first offset is therefore 4 times the number of elements. The elements depend on the kind:
//
//   - A list has its items, from left to right.
//   - A hash has each field and then its value, in the order in which the fields were added.
//   - A set has its members, in the order in which they were added.
//   - A sorted set has one element for each member, in byte order: 8 bytes of score, and the member.
//     The score is a big-endian IEEE 754 double, with all bits inverted if it is negative, and
//     otherwise the sign bit. -0 is stored as 0.
//
// # Large collections
//
// A write copies a small collection. A large one is kept in memory as a [Tree], whose leaves have the
// same encoding. A write copies only the leaves that it changes and the branches above them. The old
// version stays valid, so a program can be abandoned and a snapshot can be encoded without a lock.
// Replicas get the difference between two versions; see [Tree.DeltaFrom].
package keyspace
