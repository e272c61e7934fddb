// Package datatype implements the Redis commands that rate limiters use on one string, hash, list,
// set or sorted set. Replies and errors are those of Redis 8.8 on x86-64.
//
// Applications do not need this package, and its names can change in any release.
//
// Commands read and edit a collection through [keyspace.Elements]. On a large one, they take logarithmic
// time for each element that they name, add or return. Only LREM scans it. A write that changes
// nothing keeps the value.
//
// A command checks only the offsets that it uses. On damaged data it fails or gives a wrong reply,
// but it does not panic.
package datatype
