package share

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// maxVoids bounds the pending voids. The oldest stay, because the calls at the start of an outage
	// are those that an owner may have charged.
	maxVoids = 1 << 16
	// voidLife is how long a void is sent. The owner keeps the check's ticket for an hour longer.
	voidLife = int64(24 * time.Hour)
)

// Void adds a Refund that has the ticket of its check, or returns ErrFull. The void joins the next
// write, but is sent whether or not that succeeds.
func (m *Machine) Void(now limiter.Instant, call *limiter.Call) error {
	if m.voids >= maxVoids {
		return ErrFull
	}
	e := m.newEntry(limiter.Refund, call, now.Wall)
	e.call.Lease = call.Lease
	m.add(e)
	m.enqueue(e)

	// A lone node may use a time zone that cannot be stored.
	if checkLimits(call) == nil && !m.disk.backlogged() {
		m.save(e)
	}
	return nil
}
