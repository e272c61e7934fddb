package resources

import (
	"runtime/debug"
	"testing"
)

func TestEmbeddedMaxKeys(t *testing.T) {
	for _, c := range []struct {
		host      host
		gcPercent int64
		want      int
	}{
		{host{container: 16 << 20, machine: 8 << 30}, 100, 8192},
		{host{container: 512 << 20, machine: 8 << 30}, 100, 174_762},
		{host{container: 512 << 20, machine: 8 << 30}, 300, 87_381},
		{host{container: 8 << 30, machine: 512 << 20}, 100, 174_762},
		{host{container: noLimit, machine: 1 << 30}, 100, 1_398_101},
		{host{container: noLimit, machine: 8 << 30}, 100, noLimit.DefaultMaxKeys(false)},
	} {
		if got := c.host.embeddedMemory(c.gcPercent).DefaultMaxKeys(false); got != c.want {
			t.Errorf("%+v with GOGC=%d: %d keys, want %d", c.host, c.gcPercent, got, c.want)
		}
	}
}

func TestNodeMemoryOnlyReadsRuntimeSettings(t *testing.T) {
	realHost := thisHost
	defer func() { thisHost = realHost }()
	thisHost = func() host { return host{container: 1 << 30, machine: noLimit} }
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	defer dedicated.Store(false)

	for _, c := range []struct {
		limit     Memory
		gcPercent int
		dedicated bool
		want      Memory
	}{
		{noLimit, 100, false, baseBytes + 128<<20},
		{noLimit, 300, false, baseBytes + 64<<20},
		{noLimit, -1, false, baseBytes + 128<<20},
		{900 << 20, 100, false, 900 << 20},
		{noLimit, 100, true, noLimit},
	} {
		debug.SetMemoryLimit(int64(c.limit))
		debug.SetGCPercent(c.gcPercent)
		dedicated.Store(c.dedicated)
		if got := NodeMemory(); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
		if MemoryLimit() != c.limit || debug.SetGCPercent(100) != c.gcPercent {
			t.Errorf("%+v: a runtime setting has changed", c)
		}
	}
}
