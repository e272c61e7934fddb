// Package datatype implements the Redis commands that rate limiters use on one string, hash, list
// or sorted set. Replies and errors are those of Redis 8.8 on x86-64.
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
//   - A sorted set has one element for each member, in byte order: 8 bytes of score, and the member.
//     The score is a big-endian IEEE 754 double, with all bits inverted if it is negative, and
//     otherwise the sign bit. -0 is stored as 0.
//
// # Costs
//
// Commands work on the encoding. A count or an index takes constant time, and a score takes a binary
// search. Finding fields or members takes linear time, however many a command names. A write copies
// Data once, and a write that changes nothing keeps it.
//
// A command checks only the offsets that it uses. On damaged data it fails or gives a wrong reply,
// but it does not panic.
package datatype
