package main

import (
	"errors"
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/murmurate/murmurate/internal/resources"
)

// limitMemory makes the garbage collector respect the memory limit of the
// container, so that a node near it collects more often instead of being
// killed. GOMEMLIMIT, if set, prevails. Options are for tests.
// The result logs the outcome, once there is a log.
func limitMemory(options ...memlimit.Option) func(*slog.Logger) {
	limit, err := memlimit.Set(options...)
	return func(log *slog.Logger) { logMemoryLimit(log, limit, err) }
}

// leaveRoomForProgram lowers the runtime's limit by what the runtime does not count, so that the memory limit
// bounds the whole process. It does so anew after each collection, for as long as the process runs.
var leaveRoomForProgram = sync.OnceFunc(func() {
	isFromContainer := os.Getenv("GOMEMLIMIT") == ""
	if division := resources.Divide(isFromContainer); division != nil {
		var inForce int64
		nowAndAfterEachCollection(func() {
			// Setting it stops the world, so a small change is not worth it.
			if next := division.RuntimeLimit(); next>>20 != inForce>>20 {
				inForce = next
				debug.SetMemoryLimit(next)
			}
		})
	}
})

func logMemoryLimit(log *slog.Logger, limit int64, err error) {
	switch {
	case err == nil && limit == math.MaxInt64:
		log.Debug("memory is not limited")
	case err == nil:
		log.Info("memory limit in effect", "bytes", limit)
	case errors.Is(err, memlimit.ErrNoCgroup), errors.Is(err, memlimit.ErrCgroupsNotSupported):
	default:
		log.Warn("cannot read the container's memory limit; set GOMEMLIMIT", "error", err)
	}
}
