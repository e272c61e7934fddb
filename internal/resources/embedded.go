package resources

import (
	"os"
	"runtime/metrics"
	"sync"
	"sync/atomic"
)

const (
	// containerParts gives an embedded node's tables, with their garbage, a quarter of the container.
	containerParts = 4
	// defaultGCPercent is the default of GOGC.
	defaultGCPercent = 100
)

var (
	dedicated atomic.Bool
	// thisHost is read once, so that a reload of the configuration finds the same default.
	thisHost = sync.OnceValue(func() host { return readHost(os.DirFS("/")) })
)

// DedicateProcess says that no application shares this process, and that the program sets the
// runtime's memory limit itself. NodeMemory then follows only that limit.
func DedicateProcess() { dedicated.Store(true) }

// NodeMemory returns the memory for which a node sizes itself. That is the runtime's memory limit if
// there is one. Otherwise an embedded node derives it from its container or machine, because the
// runtime's settings belong to the application.
func NodeMemory() Memory {
	limit := MemoryLimit()
	if limit != noLimit || dedicated.Load() {
		return limit
	}
	return thisHost().embeddedMemory(gcPercent())
}

// embeddedMemory is NodeMemory for a process without a runtime memory limit.
func (h host) embeddedMemory(gcPercent int64) Memory {
	// A machine's size says little about what the application needs. So without a container, the
	// tables shrink only if they could not fit at all.
	peak := h.machine
	if h.container != noLimit {
		peak = min(h.container, h.machine) / containerParts
	}
	if peak == noLimit {
		return noLimit
	}

	// The heap grows by gcPercent of the live data before each collection.
	tables := float64(peak) * 100 / float64(100+gcPercent)
	return baseBytes + Memory(tables)
}

// gcPercent returns GOGC, but at least its default: growing tables leave garbage at any setting, and
// a program that has turned the collector off must be running it by hand.
func gcPercent() int64 {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return max(int64(sample[0].Value.Uint64()), defaultGCPercent)
}
