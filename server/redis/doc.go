// Package redis adds the Redis listener to package server. Import it for that effect:
//
//	import _ "github.com/murmurate/murmurate/server/redis"
//
// A server then answers Redis clients on redis.listen, with the tokens and certificates of its
// HTTP API. The package exports nothing. It is separate so that other programs do not link the
// protocol.
package redis
