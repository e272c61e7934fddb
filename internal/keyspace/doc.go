// Package keyspace defines the values of the Redis listener, and the programs that change them.
//
// A [Program] is a script or a sequence of commands on keys that have one owner. It travels to
// that owner in a limiter.Call. The table loads the keys' values, a [Runner] computes new ones and a
// reply, and the table stores them, all under one lock. A program that needs more time runs again
// without the lock, and its values are stored only if no other call has changed the keys meanwhile.
// A run has no effect but its result, so it can be stopped or repeated at any point.
//
// Only the Runner knows commands, Lua and the encoding of values. It is linked with the Redis
// listener, so other programs can store and replicate values, but not use them.
package keyspace
