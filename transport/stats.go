package transport

import "sync/atomic"

// ClientStats holds a [Client]'s counts since its creation.
type ClientStats struct {
	// Calls counts the calls accepted for sending, and Late those of them that their callers
	// abandoned before a reply arrived.
	Calls, Late uint64
	// Frames counts the frames of calls that were sent.
	Frames uint64
	// Sessions counts the sessions that were opened.
	Sessions uint64
}

type clientCounters struct{ calls, late, frames, sessions atomic.Uint64 }

// Stats returns the counts so far.
func (c *Client) Stats() ClientStats {
	return ClientStats{
		Calls:    c.stats.calls.Load(),
		Late:     c.stats.late.Load(),
		Frames:   c.stats.frames.Load(),
		Sessions: c.stats.sessions.Load(),
	}
}

// ServerStats holds a [Server]'s counts since its creation.
type ServerStats struct {
	// Connections is the number of open connections.
	Connections int
	// Rejected counts the connections that failed the handshake, were refused, or exceeded
	// MaxConnections.
	Rejected uint64
	// Calls counts the calls received, Late those that had passed their deadline, and Invalid
	// those that could not be decoded.
	Calls, Late, Invalid uint64
}

type serverCounters struct{ rejected, calls, late, invalid atomic.Uint64 }

// Stats returns the counts so far.
func (s *Server) Stats() ServerStats {
	s.mu.Lock()
	open := len(s.conns)
	s.mu.Unlock()
	return ServerStats{
		Connections: open,
		Rejected:    s.stats.rejected.Load(),
		Calls:       s.stats.calls.Load(),
		Late:        s.stats.late.Load(),
		Invalid:     s.stats.invalid.Load(),
	}
}
