package transport

import "time"

// health judges a session from what was sent and answered. Instants are
// durations since the client was made. It is not safe for concurrent use.
//
// A session is as well as its newest proof of life is young: the instant at
// which the newest thing was sent that the peer has answered. The instant of
// sending, not of the answer: an answer that lay in a buffer while this
// process was stopped proves nothing about now.
type health struct {
	onDemand bool
	// silence is the age of the newest proof of life at which the session is
	// down.
	silence time.Duration
	// timeout is ClientOptions.Timeout. It replaces silence unless it is nil.
	timeout func() time.Duration
	// patience is ClientOptions.Patience.
	patience time.Duration
	// lastSent is when something was last sent. resumed is the end of the last long pause in
	// that, which means that this process was stopped.
	lastSent, resumed time.Duration
	// proof is the instant of the newest proof of life.
	proof time.Duration
	// newest is the same without allowance for a new connection, which begins
	// with a proof: until the first answer it is the instant before the hello.
	newest time.Duration
	// waiting is set while something sent awaits its answer, since the
	// instant of the first.
	waiting bool
	since   time.Duration
	// upFrom is when the session counts as up if it stays well.
	upFrom time.Duration
}

func (h *health) downAfter() time.Duration {
	if h.timeout != nil {
		return h.timeout()
	}
	return h.silence
}

// probation is how long a session that was down must be well to be up again.
func (h *health) probation() time.Duration {
	if h.timeout != nil {
		return 0
	}
	return stableFor
}

func (h *health) pingInterval() time.Duration {
	if h.timeout != nil && !h.onDemand {
		return h.timeout() / 3
	}
	return pingEvery
}

// abandoned reports whether to drop the connection and dial again.
func (h *health) abandoned(now time.Duration) bool {
	if h.timeout != nil {
		return h.silentFor(now) >= max(giveUpAfter, 2*h.timeout())
	}
	return h.age(now) >= max(giveUpAfter, h.silence)
}

// connected begins a session. The first of a client counts at once.
func (h *health) connected(now time.Duration, first bool) {
	h.proof, h.upFrom, h.lastSent = now, now, now
	if !first {
		h.upFrom += h.probation()
	}
}

// sent notes that something left that the peer will answer.
func (h *health) sent(now time.Duration) {
	if h.wasStopped(now) {
		h.resumed = now
	}
	h.lastSent = now
	if !h.waiting {
		h.waiting, h.since = true, now
	}
}

// answered notes an answer to what was sent at sentAt. more says whether
// anything else awaits its answer.
func (h *health) answered(now, sentAt time.Duration, more bool) {
	if h.age(now) >= h.downAfter() {
		h.upFrom = now + h.probation()
	}
	h.proof = max(h.proof, sentAt)
	h.newest = max(h.newest, sentAt)
	h.waiting = more
}

// age is how old the newest proof of life is. An on-demand session that
// awaits nothing has nothing to prove.
func (h *health) age(now time.Duration) time.Duration {
	switch {
	case !h.onDemand:
		return now - h.proof
	case h.waiting:
		return now - max(h.proof, h.since)
	}
	return 0
}

// wasStopped reports whether this process has missed its own pings. Without patience that is
// not taken into account.
func (h *health) wasStopped(now time.Duration) bool {
	return h.patience > 0 && now-h.lastSent >= h.downAfter()
}

// silentFor is age without the time in which this process was stopped and could not ask.
func (h *health) silentFor(now time.Duration) time.Duration {
	if h.wasStopped(now) {
		return 0
	}
	return min(h.age(now), now-h.resumed)
}

// awaited reports whether calls should wait for the peer.
func (h *health) awaited(now time.Duration) bool {
	return h.patience > 0 && (h.up(now) || h.silentFor(now) < h.patience)
}

// up reports whether the peer is within reach.
func (h *health) up(now time.Duration) bool {
	return h.age(now) < h.downAfter() && now >= h.upFrom
}

// beating reports whether heartbeats are due: always, or while calls are
// outstanding or the session is recovering.
func (h *health) beating(now time.Duration) bool {
	return !h.onDemand || h.waiting || now < h.upFrom
}
