package offline

import (
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// maxVoids bounds the pending voids. The oldest stay, because the calls at the start of an outage
	// are those that an owner may have charged.
	maxVoids = 1 << 16
	// voidLife is how long a void is sent. The owner keeps the check's ticket for an hour longer.
	voidLife = int64(timing.Resend)
)

// Void adds a Refund that has the ticket of its check, or returns ErrFull. The void joins the next
// write, but is sent whether or not that succeeds.
//
// A void with an intent takes back its whole request, and so cancels the claims that are kept for that.
func (m *Machine) Void(now limiter.Instant, call *limiter.Call) error {
	for _, c := range m.keptFor[intentOf(call)] {
		m.Cancel(c)
	}
	if m.voids >= maxVoids {
		return ErrFull
	}
	m.enqueue(m.newVoid(now, call, call.Stamp.Intent))
	return nil
}

// newVoid adds the void of a check to the next write. It is not sent before it is enqueued.
func (m *Machine) newVoid(now limiter.Instant, check *limiter.Call, in limiter.Intent) *entry {
	e := m.newEntry(limiter.Refund, check, now.Wall)
	e.call.Lease = check.Lease
	e.call.Stamp.Intent = in
	m.add(e)

	// A lone node may use a time zone that cannot be stored.
	if checkLimits(check) == nil && !m.disk.backlogged() {
		m.save(e)
	}
	return e
}
