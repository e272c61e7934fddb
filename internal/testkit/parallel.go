package testkit

import (
	"flag"
	"runtime"
	"strconv"

	"github.com/murmurate/murmurate/internal/base/race"
)

// These are the lowest defaults for -parallel after RaiseParallelism. At their full sizes, more
// tests at once would starve each other's nodes of CPU.
const (
	quickParallel = 16
	fullParallel  = 4
)

// RaiseParallelism lets more tests run at once than a small machine has cores. Call it from
// TestMain in a package whose tests mostly wait on real time. An explicit -parallel still applies.
// It does nothing under the race detector, which makes those tests CPU-bound.
func RaiseParallelism() {
	minParallel := quickParallel
	if isFullRun() {
		minParallel = fullParallel
	}
	if race.Enabled || runtime.GOMAXPROCS(0) >= minParallel {
		return
	}
	if err := flag.Set("test.parallel", strconv.Itoa(minParallel)); err != nil {
		panic(err)
	}
}
