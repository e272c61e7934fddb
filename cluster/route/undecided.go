package route

import (
	"slices"
	"sync"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
)

// undecided tracks the requests that may still take back tentative charges. The calls that a router
// makes near a limit tell the owner which have ended, so that a denial seldom has to wait for them.
//
// The zero value is ready for use.
//
// Invariant: open is strictly ascending, and its numbers are between 1 and latest.Lo.
type undecided struct {
	mu     sync.Mutex
	latest limiter.TentativeID // the ID of the request that began last
	open   []uint64            // the Lo of each request that has not ended
}

// begin returns the ID for a new request's tentative charges. The caller must pass it to end.
func (u *undecided) begin() limiter.TentativeID {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.latest.Lo == 0 {
		u.latest.Hi = token.RandomID[limiter.TentativeID]().Hi
	}
	u.latest.Lo++
	u.open = append(u.open, u.latest.Lo)
	if invariants.Enabled {
		u.checkInvariantsLocked()
	}
	return u.latest
}

// end records that a request will take back no more charges.
func (u *undecided) end(id limiter.TentativeID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if i, found := slices.BinarySearch(u.open, id.Lo); found {
		u.open = slices.Delete(u.open, i, i+1)
	}
}

// finalUpTo returns the ID up to which all requests have ended. It is zero before the first begins.
func (u *undecided) finalUpTo() limiter.TentativeID {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.open) == 0 {
		return u.latest
	}
	return limiter.TentativeID{Hi: u.latest.Hi, Lo: u.open[0] - 1}
}
