package main

import (
	"errors"
	"log/slog"
	"math"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// limitMemory makes the garbage collector respect the memory limit of the
// container, so that a node near it collects more often instead of being
// killed. GOMEMLIMIT, if set, prevails. Options are for tests.
func limitMemory(log *slog.Logger, options ...memlimit.Option) {
	limit, err := memlimit.Set(options...)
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
