package resources

import (
	"runtime"
	"testing"
)

func TestRuntimeLimitLeavesRoomForTheProgram(t *testing.T) {
	t.Parallel()
	const mib, overhead = 1 << 20, 12
	for name, c := range map[string]struct{ limit, bound, live, want Memory }{
		"GOMEMLIMIT":                    {128, 128, 20, 80},
		"a small container":             {115, 128, 20, 80},
		"a large container":             {900, 1000, 20, 900},
		"the data leaves no room":       {128, 128, 70, 70 + overhead + 8},
		"the data takes all":            {128, 128, 120, 128},
		"the program alone is too much": {40, 40, 10, 10 + overhead + 8},
	} {
		got := divide(c.limit*mib, c.bound*mib).runtimeLimit(heap{live: c.live * mib, overhead: overhead * mib})
		if got != c.want*mib {
			t.Errorf("%s: %d MiB, want %d", name, got/mib, c.want)
		}
	}
}

// fill allocates parts of 100 KiB for as long as r has room, but at most 100 MiB. It returns how many MiB that was.
func fill(r *Room, keep func(part []byte)) int {
	const partBytes = 100 << 10
	total := 0
	for ; total < 100<<20 && r.Has(partBytes); total += partBytes {
		keep(make([]byte, partBytes))
	}
	return total >> 20
}

func TestRoom(t *testing.T) { //nolint:paralleltest // measures the memory of the process
	var kept [][]byte
	keep := func(part []byte) { kept = append(kept, part) }
	keepLast := func(part []byte) { kept = [][]byte{part} }
	runtime.GC()
	limit := inUse() + 40<<20

	if got := fill(NewRoom(limit), keepLast); got < 100 {
		t.Errorf("garbage was refused after %d MiB", got)
	}
	if got := fill(NewRoom(limit), keep); got < 24 || got >= 40 {
		t.Errorf("%d MiB fitted in 40", got)
	}
	if got := fill(NewRoom(limit), keep); got < 6 || got > 13 {
		t.Errorf("a full process allowed %d MiB, want about 8", got)
	}
}
