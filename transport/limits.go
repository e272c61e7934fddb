package transport

import (
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// Size limits of the protocol. A peer that exceeds one is disconnected.
const (
	// MaxStateBytes bounds the state of a [Placement].
	MaxStateBytes = 1 << 20
	// MaxParcelBytes bounds a message, and the answer to it.
	MaxParcelBytes = 32 << 20

	maxFrameBytes    = MaxStateBytes + 64
	maxHelloBytes    = 2 << 10
	maxCallsPerFrame = 1024

	// frameBytes is where the sender of calls or replies begins a new frame.
	// With the entry that crosses it a frame still fits bufferBytes.
	frameBytes  = bufferBytes - maxEntryBytes - 64
	bufferBytes = 32 << 10

	// feedFrameBytes bounds the records in a frameFeed, unless a single record is longer.
	feedFrameBytes = bufferBytes - headerBytes
	// feedBurst is how much of the feed is written before other frames get a turn: a tenth of a
	// second at 20 Mbit/s.
	feedBurst = 256 << 10

	// partBytes bounds the part of a message or answer in one frame.
	partBytes = bufferBytes - 64
	// messageBurst is how many bytes of posted messages are written before calls get a turn. One write
	// then fits in a buffer that reuse keeps.
	messageBurst = 2 * partBytes
	// maxMessages and messageWindow bound the number and bytes of messages that were started and
	// are not answered yet. A single message may exceed the window.
	maxMessages   = 64
	messageWindow = 1 << 20
	// maxMessagesWaiting bounds the messages that wait for room in the window.
	maxMessagesWaiting = 1024
	// maxOneWayWaiting bounds the one-way messages that wait for the writer.
	maxOneWayWaiting = 32

	// maxEntryBytes is more than one encoded call or reply can take, except for an Execute or a long stamp.
	maxEntryBytes = 128 + limiter.MaxCharges*(192+limiter.MaxZoneBytes)
)

// Timing of a session.
const (
	// pingEvery is the default time without a send after which a ping is due.
	pingEvery = 50 * time.Millisecond
	// downAfter is the default age of the proof of life at which a session is down. See health.
	downAfter = 300 * time.Millisecond
	// stableFor is how long a session that was down must be healthy to be up again.
	stableFor = time.Second
	// giveUpAfter is the least age of the proof of life at which the client drops the connection
	// and redials.
	giveUpAfter = time.Second
	// The client waits giveUpHandshakes times as long as the handshake took, up to maxGiveUpAfter.
	giveUpHandshakes = 20
	maxGiveUpAfter   = 15 * time.Second
	// stateEvery is the least time between two transfers of the same state
	// over one connection.
	stateEvery = 20 * time.Millisecond

	dialTimeout = timing.DialTimeout
	// handshakeTimeout is long, because giving up wastes the work of a peer that is short of CPU.
	handshakeTimeout = 5 * time.Second
	// frameTimeout bounds the time to read or write a frame, from its first byte to its last.
	frameTimeout = 2 * time.Second
	// lingerFor is how long a closing server waits for its clients to leave.
	lingerFor = time.Second
)
