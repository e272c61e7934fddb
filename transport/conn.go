package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/base/socketerr"
	"github.com/murmurate/murmurate/limiter"
)

// conn is the server's end of a connection. One goroutine reads a frame, handles its calls and
// writes the replies, so a peer that does not read its replies is not read from either.
type conn struct {
	server *Server
	raw    net.Conn
	in     *frameReader
	out    *frameWriter
	// writeLock holds a token during a write. Unlike a mutex, it passes directly to a waiter, so
	// a reply waits for at most one part of a message's answer.
	writeLock chan struct{}
	peer      *hello

	deferred    deferredReplies
	answers     answerQueue
	message     []byte // the parts received of an incomplete message
	buf         []byte // frames to be written
	replies     []byte // the replies of the frameReplies being built
	peerDigest  uint64 // the peer's digest, as last seen
	throttle    stateThrottle
	feeder      feeder
	woken       bool      // the closing server has interrupted the wait for a frame
	lingerUntil time.Time // when a closing server stops waiting; zero until frameBye is sent

	decoded callBuffer
	results []limiter.Result // space for the next call; a deferred reply keeps its part

	silence silenceWatch
}

func newConn(s *Server, raw net.Conn) *conn {
	return &conn{server: s, raw: raw, writeLock: make(chan struct{}, 1)}
}

// interrupt wakes a connection that waits for a frame. See beforeWait.
func (c *conn) interrupt() {
	_ = c.raw.SetReadDeadline(time.Unix(1, 0))
}

// serve performs the handshake and handles frames until the connection ends.
func (c *conn) serve() {
	s := c.server
	remote := slog.String("remote", c.raw.RemoteAddr().String())
	stop := context.AfterFunc(s.ctx, func() { _ = c.raw.Close() })
	defer func() {
		stop()
		_ = c.raw.Close() // nothing is lost: finished replies have been written
		c.deferred.waiting.Wait()
	}()
	upper, in, peer, err := s.handshake(s.ctx, c.raw)
	if err != nil {
		s.stats.rejected.Add(1)
		// A member gives up its attempt when this node leaves the ring, and so does a TCP probe. Nothing was rejected.
		gaveUp := socketerr.Is(err, socketerr.Reset)
		if !s.isClosing() && !gaveUp {
			s.log.write(slog.LevelWarn, "connection to the peer port rejected", "", err, remote)
		}
		return
	}
	s.log.write(slog.LevelInfo, "peer connected", peer.ID, nil, remote, slog.String("version", peer.Version))
	c.in = in
	c.silence.lastArrival = in.source.at
	c.out = &frameWriter{conn: upper, clock: s.clock}
	c.in.beforeWait = c.beforeWait
	c.peer = peer
	c.feeder = feeder{feed: s.options.Feed}
	if err := c.readFrames(); !endedByPeer(err) && !s.isClosing() {
		s.log.write(slog.LevelWarn, "connection from peer lost", peer.ID, err, remote)
	}
}

// endedByPeer reports whether err only says that the peer has closed its end, as it does when this node
// takes the client role. If a reply was still on its way or unread, the peer's system resets the connection.
func endedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || socketerr.Is(err, socketerr.Reset)
}

// readFrames handles frames until an error occurs. It writes buffered replies when they fill the
// buffer, or when no complete frame is left to read.
func (c *conn) readFrames() error {
	for {
		k, body, arrived, err := c.in.next()
		if err != nil && c.interrupted(err) {
			continue
		}
		if err != nil {
			return err
		}
		c.silence.noteFrame(arrived)
		switch k {
		case frameCalls:
			err = c.handleCalls(body, arrived)
		case framePing:
			err = c.handlePing(body)
		case frameMessage:
			err = c.handleMessagePart(body, arrived)
		case frameOneWay:
			err = c.handleOneWay(body, arrived)
		case frameState:
			c.mergePlacement(body)
		case frameFeed:
			c.mergeFeed(body)
		default:
			err = fmt.Errorf("%w: kind %d from a client", errMalformed, k)
		}
		if err == nil && (len(c.buf) >= bufferBytes || !c.in.ready()) {
			err = c.flush()
		}
		if err != nil {
			return err
		}
	}
}

func (c *conn) flush() error {
	if len(c.buf) == 0 {
		return nil
	}
	err := c.write(c.buf)
	c.buf = reuse(c.buf)
	return err
}

// handleCalls decides the calls of a frameCalls, and buffers or defers their replies.
func (c *conn) handleCalls(body []byte, arrived time.Duration) error {
	s := c.server
	d := codec.Reader{Rest: body}
	s.stalls.noteCall(s.clock.now())
	c.peerDigest = d.Uint64()
	ahead := lookahead{d, s.options.Prefetch}
	for n := 0; len(d.Rest) > 0; n++ {
		if n%callsPerPrefetch == 0 {
			ahead.advance(callsPerPrefetch)
		}
		e, err := nextEntry(&d)
		if err != nil {
			return err
		}
		if n >= maxCallsPerFrame {
			return fmt.Errorf("%w: more than %d calls", errMalformed, maxCallsPerFrame)
		}
		verdict := c.decide(&e, arrived)
		results := c.results[:len(c.decoded.call.Charges)]
		ops := c.decoded.call.Counter
		program := c.decoded.call.Program
		if verdict.Later != nil {
			if c.deferReply(e.index, e.left-(s.clock.now()-arrived), verdict.Later, results, ops, program) {
				// The deferred call keeps the memory that receives its outcome.
				c.results = c.results[len(results):]
				c.decoded.program = nil
				if ops != nil {
					c.decoded.ops = nil
				}
				continue
			}
			verdict = verdict.Later(0)
		}
		if len(c.replies) >= frameBytes {
			c.finishReplies()
			if err := c.flush(); err != nil { // the replies of programs can be much larger than their calls
				return err
			}
		}
		packCounterResults(verdict, ops, results)
		c.replies = appendOutcome(appendReply(c.replies, e.index, verdict, results), verdict, program)
	}
	if d.Bad {
		return errMalformed
	}
	c.finishReplies()
	return nil
}

// decide decodes one call and passes it to the Handler, unless it is late or invalid, or the
// server is closing.
func (c *conn) decide(e *entry, arrived time.Duration) Verdict {
	s := c.server
	c.decoded.call.Charges = nil
	if len(c.results) < limiter.MaxCharges {
		c.results = make([]limiter.Result, 2*limiter.MaxCharges)
	}
	s.stats.calls.Add(1)
	switch {
	case s.clock.now()-arrived >= e.left:
		s.stats.late.Add(1)
		return Verdict{Code: CodeLate}
	case s.isClosing():
		return Verdict{Code: CodeClosing}
	case !c.decoded.decode(e.call, &s.limits):
		s.stats.invalid.Add(1)
		return Verdict{Code: CodeInvalid}
	}
	results := c.results[:len(c.decoded.call.Charges)]
	clear(results)
	if c.silence.mayBeStale() {
		if handler, ok := s.options.Handler.(staleHandler); ok {
			return handler.HandleMaybeStale(&c.decoded.call, results)
		}
	}
	return s.options.Handler.Handle(&c.decoded.call, results)
}

// finishReplies wraps the buffered replies in a frame. Feed and placement updates go first,
// because a peer must have our placement by the time it reads CodeNotOwner.
func (c *conn) finishReplies() {
	if len(c.replies) == 0 {
		return
	}
	digest := c.syncPeer()
	start := len(c.buf)
	c.buf = openFrame(c.buf, frameReplies)
	c.buf = binary.LittleEndian.AppendUint64(c.buf, digest)
	c.buf = closeFrame(append(c.buf, c.replies...), start)
	c.replies = reuse(c.replies)
}

// syncPeer buffers the new records of the feed, and the placement if the peer's digest differs.
// It returns our digest.
func (c *conn) syncPeer() uint64 {
	c.buf = c.feeder.append(c.buf)
	placement := c.server.options.Placement
	mine := placement.Digest()
	if c.throttle.due(c.server.clock.now(), mine, c.peerDigest) {
		c.buf = appendState(c.buf, placement.State())
	}
	return mine
}

func (c *conn) handlePing(body []byte) error {
	digest, seq, err := decodePing(body)
	if err != nil {
		return err
	}
	c.peerDigest = digest
	c.buf = appendPing(c.buf, framePong, c.syncPeer(), seq)
	return nil
}

// mergePlacement applies the peer's member list, and logs any error.
func (c *conn) mergePlacement(state []byte) {
	if err := c.server.options.Placement.Merge(state); err != nil {
		c.server.log.write(slog.LevelWarn, "ignoring a peer's member list", "", err)
	}
}

// mergeFeed applies records of the peer's feed, and logs any error.
func (c *conn) mergeFeed(records []byte) {
	if err := c.feeder.merge(records); err != nil {
		c.server.log.write(slog.LevelWarn, "ignoring a peer's overrides", "", err)
	}
}

// beforeWait runs before each wait for a frame. Once the server is closing, it sends frameBye
// and limits the wait for the peer to disconnect. Server.Close marks the server as closing
// before it interrupts the wait, so frameBye is sent in either order of events.
func (c *conn) beforeWait() error {
	if !c.server.isClosing() {
		return nil
	}
	if c.lingerUntil.IsZero() {
		c.lingerUntil = time.Now().Add(lingerFor)
		c.buf = closeFrame(openFrame(c.buf, frameBye), len(c.buf))
		if err := c.flush(); err != nil {
			return err
		}
	}
	return c.raw.SetReadDeadline(c.lingerUntil)
}

// interrupted reports whether err was caused by interrupt, and not by a failure of the
// connection. If so, it prepares the reader to continue.
func (c *conn) interrupted(err error) bool {
	var timeout net.Error
	if !errors.As(err, &timeout) || !timeout.Timeout() || !c.server.isClosing() || c.woken {
		return false
	}
	c.woken = true
	c.in.resume()
	return true
}
