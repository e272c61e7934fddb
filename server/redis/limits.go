package redis

import "time"

// The limits on memory. docs/reference/redis.md states them.
const (
	// readSize is the input buffer of a connection. It grows to pipelineReadSize for a client
	// that fills it, and beyond that only while one command needs it.
	readSize         = 4 << 10
	pipelineReadSize = 32 << 10

	// A batch is run and answered when it has this many operations or bytes of replies.
	batchOps   = 512
	batchBytes = 32 << 10

	// A round of programs is chosen from roundTasks commands. Its bodies take about roundBytes at
	// most, and so do its replies, besides replyBytes for each command.
	roundTasks = 128
	roundBytes = 64 << 10
	replyBytes = 128
	// Outside a transaction, a program of several commands has at most so many, of so many bytes.
	programTasks = 16
	programBytes = 2 << 10
	// maxGrowth bounds the bytes that a program adds to its values.
	maxGrowth = 16 << 20

	// maxBlankLines is how many empty commands may follow each other.
	maxBlankLines = 1024
	// maxName bounds what a client says about itself.
	maxName = 1024

	// maxQueued is how many operations a transaction may have.
	maxQueued = 100_000
	// queuedOpBytes is the memory that EXEC needs for each of them, with its reply.
	queuedOpBytes = 384

	// The first freeBytes of a connection's buffer, transaction and unread replies count as part
	// of the connection, in steps of freeStep. The rest is a transfer.
	freeBytes = 64 << 10
	freeStep  = 8 << 10
	// connBytes is the memory of a connection besides those, and tlsBytes comes on top of it.
	connBytes = 16 << 10
	tlsBytes  = 28 << 10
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
	own, counted := c.note(n)
	if own != 0 {
		c.memory.Grow(own)
	}
	return counted == 0 || c.transfer.Grow(counted)
}

// take is hold for memory that c can wait for. After a failure, c must close.
func (c *conn) take(n int) bool {
	own, counted := c.note(n)
	return (counted == 0 || c.transfer.Take(c.ctx, counted)) && (own == 0 || c.memory.Take(c.ctx, own))
}

// note adds n to what c holds. It returns how much of n belongs to the connection, and how much
// is a transfer.
func (c *conn) note(n int) (own, counted int) {
	after := c.held.Add(int64(n))
	before := after - int64(n)
	steps := min(after, freeBytes)/freeStep - min(before, freeBytes)/freeStep
	return int(steps) * freeStep, int(max(after, freeBytes) - max(before, freeBytes))
}
