package resp

import "time"

// The limits on memory. docs/redis.md states them.
const (
	// readSize is the input buffer of a connection. It grows to pipelineReadSize for a client
	// that fills it, and beyond that only while one command needs it.
	readSize         = 4 << 10
	pipelineReadSize = 32 << 10

	// A batch is run and answered when it has this many operations or bytes of replies.
	batchOps   = 512
	batchBytes = 32 << 10

	// maxBlankLines is how many empty commands may follow each other.
	maxBlankLines = 1024
	// maxName bounds what a client says about itself.
	maxName = 1024

	// maxQueued is how many operations a transaction may have.
	maxQueued = 100_000
	// queuedOpBytes is the memory that EXEC needs for each of them, with its reply.
	queuedOpBytes = 384

	// maxHeld bounds the memory of all connections together for long commands, transactions and
	// unread replies. The first freeBytes of each connection do not count, so that ordinary
	// clients work on while others have used it up.
	maxHeld   = 64 << 20
	freeBytes = 64 << 10
)

// clientLimits are the limits that depend on whether a client has authenticated.
type clientLimits struct {
	// args and bytes bound one command, with its name and framing.
	args, bytes int
	// unread bounds the replies that wait for the client to read.
	unread int
}

var (
	trusted   = clientLimits{args: 4096, bytes: 256 << 10, unread: 16 << 20}
	anonymous = clientLimits{args: 10, bytes: 16 << 10, unread: 16 << 10}
)

// The limits on time.
const (
	// authTimeout is how long a connection may stay unauthenticated if a token is required.
	authTimeout = 30 * time.Second
	// stallTimeout bounds a TLS handshake, the arrival of a command once it has begun, and a
	// pause in a transaction that holds more than freeBytes.
	stallTimeout = 10 * time.Second
	// writeTimeout is how long a client may leave a write blocked, and overflowTimeout the same
	// once it has too many unread replies.
	writeTimeout    = 30 * time.Second
	overflowTimeout = 2 * time.Second

	// A draining connection closes after drainPause without input, which it takes for the end of
	// a pipeline. After drainPatience, it closes between any two commands.
	drainPause    = 25 * time.Millisecond
	drainPatience = 2 * time.Second
	// lingerTimeout is how long a closing connection waits for the client to close its side.
	lingerTimeout = 250 * time.Millisecond

	watchInterval = 100 * time.Millisecond
	acceptRetry   = 50 * time.Millisecond
)

// hold records that c has taken n more bytes of memory, or has released -n. It reports whether
// c may keep what it holds.
func (c *conn) hold(n int) bool {
	after := c.held.Add(int64(n))
	counted := max(after, freeBytes) - max(after-int64(n), freeBytes)
	return counted == 0 || c.server.held.Add(counted) <= maxHeld
}
