package route

import (
	"slices"
	"sync"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/limiter"
)

// undecided tracks the requests that may still take back tentative charges. The calls that a router
// makes near a limit tell the owner which have ended, so that a denial seldom has to wait for them.
//
// The Hi of a request's ID identifies the router, and Lo counts its requests. The zero value is ready for use.
type undecided struct {
	mu     sync.Mutex
	latest limiter.HoldID
	open   []uint64 // the Lo of each, ascending
}

func (u *undecided) begin() limiter.HoldID {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.latest.Lo == 0 {
		u.latest.Hi = token.RandomID[limiter.HoldID]().Hi
	}
	u.latest.Lo++
	u.open = append(u.open, u.latest.Lo)
	return u.latest
}

func (u *undecided) end(id limiter.HoldID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if i, found := slices.BinarySearch(u.open, id.Lo); found {
		u.open = slices.Delete(u.open, i, i+1)
	}
}

// finalUpTo returns the ID up to which all requests have ended. It is zero before the first begins.
func (u *undecided) finalUpTo() limiter.HoldID {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.open) == 0 {
		return u.latest
	}
	return limiter.HoldID{Hi: u.latest.Hi, Lo: u.open[0] - 1}
}
