package transport

import (
	"encoding/binary"
	"runtime"
	"time"
)

// write sends frames until the session ends. There is no batch timer: a call is sent at once if
// the writer is idle, and calls that arrive during a write share the next frame.
func (s *session) write() error {
	timer := time.NewTimer(pingEvery)
	defer timer.Stop()
	var buf []byte
	for {
		frames, wait, err := s.nextFrames(buf)
		if err != nil {
			return err
		}
		if len(frames) > 0 {
			if err := s.out.write(frames); err != nil {
				return err
			}
			buf = reuse(frames)
			continue
		}
		if wait > 0 {
			timer.Reset(wait)
		}
		select {
		case <-s.ending:
			return s.cause
		case <-s.wake:
			// The answers of one frame wake many callers, and the first of
			// them woke this writer: let the others add their next calls.
			runtime.Gosched()
		case <-s.oneWayQueued:
		case <-timer.C:
		}
	}
}

// nextFrames appends to buf the frames that are due. If there are none, wait is the time until
// the next ping, or 0 if the writer can sleep until it is woken.
func (s *session) nextFrames(buf []byte) (frames []byte, wait time.Duration, err error) {
	placement := s.client.options.Placement
	s.mu.Lock()
	state := s.sendState
	s.sendState = false
	s.mu.Unlock()
	if state {
		buf = appendState(buf, placement.State())
	}
	buf = s.feeder.append(buf)
	digest := placement.Digest()

	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.client.clock.now()
	switch {
	case s.leaving && s.sent.used == 0 && !s.messages.hasOpen():
		return nil, 0, errLeaving
	case s.health.shouldRedial(now):
		return nil, 0, errSilent
	}
	buf = s.appendOneWay(buf, digest, now)
	before := len(buf)
	buf = s.appendBatch(buf, digest, now)
	if len(buf) == before && (s.pingRequested || s.health.needsPings(now)) {
		buf, wait = s.appendDuePing(buf, digest, now)
	}
	if len(buf) > before {
		s.lastSent = now
		s.pingRequested = false
		s.health.sent(now)
	}
	// Only the last part of a message is answered, so only that can postpone a ping.
	before = len(buf)
	buf = s.messages.append(buf, digest, now)
	if len(buf) > before {
		s.health.sent(now)
		if s.health.timeout != nil && !s.pingRequested && s.messages.awaitingAnswer() != nil {
			s.lastSent = now
		}
	}
	return buf, wait, nil
}

// appendDuePing appends a ping if one is due, or else returns when to look again. The caller must hold the lock.
func (s *session) appendDuePing(buf []byte, digest uint64, now time.Duration) (frames []byte, wait time.Duration) {
	interval := s.health.pingInterval()
	if early := s.lastSent + interval - now; early > 0 {
		return buf, early
	}
	if s.health.onDemand && s.pings.awaitsPong() {
		// An owner can have hundreds of these sessions. If each went on pinging while the owner is late,
		// the pongs would take the CPU that it needs to catch up.
		s.health.sent(now) // or the gap between sends would look like a stall of this process
		return buf, interval
	}
	return appendPing(buf, framePing, digest, s.pings.next(now)), 0
}

// appendBatch appends a frame of queued calls, as many as the window and the frame size allow.
// The caller must hold the lock, so that no reply can free a call's memory while it is copied.
func (s *session) appendBatch(buf []byte, digest uint64, now time.Duration) []byte {
	start := len(buf)
	for n := 0; n < maxCallsPerFrame; {
		p := s.queue.first
		if p == nil || s.sent.used >= s.client.options.Window || len(buf)-start >= frameBytes {
			break
		}
		s.queue.remove(p)
		left := p.group.deadline - now
		if left < time.Microsecond {
			p.finish(nil, errExpiredUnsent)
			continue
		}
		if n == 0 {
			buf = openFrame(buf, frameCalls)
			buf = binary.LittleEndian.AppendUint64(buf, digest)
		}
		p.progress = sent
		p.sentAt = now
		buf = appendEntry(buf, s.sent.put(p), left, p.call)
		n++
	}
	if len(buf) > start {
		buf = closeFrame(buf, start)
		s.client.stats.frames.Add(1)
	}
	return buf
}
