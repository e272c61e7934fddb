// Package redis adds a listener for the Redis protocol to package server, so that Redis clients
// can count in the cluster. Import it for its side effect:
//
//	import _ "github.com/murmurate/murmurate/server/redis"
//
// A server then answers Redis clients on redis.listen, with the tokens and certificates of its
// HTTP API; docs/reference/redis.md lists the commands. The package exports nothing. It is separate so that
// other programs do not link the protocol.
package redis
