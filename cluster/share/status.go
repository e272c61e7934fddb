package share

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// inUseFor is how long after a check the share counts as in use.
const inUseFor = 10 * time.Second

// Status is a snapshot of a Share; see cluster.ShareStatus.
type Status struct {
	InUse   bool
	Pending int
}

// Status returns a snapshot. It takes no lock.
func (s *Share) Status() Status {
	until := s.inUseUntil.Load()
	inUse := until != 0 && s.clock.Now().Mono < until
	return Status{InUse: inUse, Pending: int(s.pending.total.Load())}
}

// noteUse records a call that the share has decided. Settlements and renewals do not count,
// because they go on after the owner is back.
func (s *Share) noteUse(op limiter.Op) {
	if canDeny(op) && op != limiter.Peek {
		s.inUseUntil.Store(s.clock.Now().Mono + int64(inUseFor))
	}
}
