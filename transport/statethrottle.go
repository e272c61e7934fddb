package transport

import "time"

// stateThrottle limits how often the placement state is sent on one connection. A skipped
// transfer loses nothing: the connection is ordered, and the same state was sent just before.
type stateThrottle struct {
	mine, theirs uint64
	at           time.Duration
	sent         bool
}

// due reports whether to send the state now, and records the transfer if so. The state is due
// when the digests differ, at most once per stateEvery for the same pair.
func (e *stateThrottle) due(now time.Duration, mine, theirs uint64) bool {
	if mine == theirs {
		return false
	}
	if e.sent && e.mine == mine && e.theirs == theirs && now-e.at < stateEvery {
		return false
	}
	*e = stateThrottle{mine: mine, theirs: theirs, at: now, sent: true}
	return true
}
