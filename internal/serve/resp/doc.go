// Package resp serves plain counters over the Redis protocol, RESP2 and RESP3.
//
// Each connection has one goroutine. It reads what the client has sent, parses the complete
// commands (parse.go) and translates them into counter operations (counters.go, expiry.go,
// decisions.go). The operations of all those commands go to [decide.Engine.Count] in one call
// (batch.go), and their replies to the client in one write (conn.go).
//
// Replies and error texts are those of Redis 8.8. Only integers can be stored, and a transaction
// is atomic for each of its keys, not across them. docs/reference/redis.md is the reference.
package resp
