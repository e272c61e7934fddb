package limitertest

import (
	"maps"

	"github.com/murmurate/murmurate/limiter"
)

// oracleHolds tracks an Oracle's holds, apart from its counters. A hold is charged at the time of
// its confirmation. A canceled or expired hold has no effect.
type oracleHolds struct {
	open  map[limiter.HoldID]oracleHold
	ended map[limiter.HoldID]bool // confirmed or canceled
}

type oracleHold struct {
	expires int64 // Instant.Mono
	units   map[counterID]int64
}

func (h *oracleHolds) dropExpired(now limiter.Instant) {
	maps.DeleteFunc(h.open, func(_ limiter.HoldID, hold oracleHold) bool { return hold.expires <= now.Mono })
}

func (h *oracleHolds) add(now limiter.Instant, call *limiter.Call) {
	units := make(map[counterID]int64)
	for i := range call.Charges {
		units[idOf(call, &call.Charges[i])] = call.Charges[i].Cost
	}
	h.open[call.Hold] = oracleHold{now.Mono + int64(call.Lapse), units}
}

func (h *oracleHolds) end(id limiter.HoldID) {
	delete(h.open, id)
	h.ended[id] = true
}

// units returns the total that open holds reserve in one counter.
func (h *oracleHolds) units(id counterID) int64 {
	sum := int64(0)
	for _, hold := range h.open {
		sum += hold.units[id]
	}
	return sum
}
