// Package redis adds a listener for the Redis protocol to package server, so that Redis clients
// can count in the cluster. Import it for its side effect:
//
//	import _ "github.com/murmurate/murmurate/server/redis"
//
// A server then answers Redis clients on redis.listen, with the tokens and certificates of its
// HTTP API. It speaks RESP2 and RESP3. The package is separate so that other programs do not link the
// protocol. Its names can change in any release.
//
// # One command
//
// Each connection has one goroutine. It reads what the client has sent, parses the complete
// commands (parse.go) and collects them in a batch (batch.go). A command that a plain counter can
// serve becomes an operation (call.go), and all of those go to [decide.Engine.Count] in one call.
// Any other command becomes a task (tasks.go), as does an operation whose key holds no integer.
// The tasks go to their owners in programs (programs.go), where a machine runs them (machine.go)
// and the commands that their scripts call (host.go). The replies go to the client in order
// (replies.go), normally in one write (conn.go).
//
// Replies and error texts are those of Redis 8.8. Nothing is atomic across keys with different
// hash tags. docs/reference/redis.md is the reference.
package redis
