// The harness adds this file to package runtime; see clocksbuild_linux.go.

package runtime

import (
	"internal/runtime/atomic"
	"unsafe"
)

// The test writes these offsets, in nanoseconds, to files that it shares with this process.
// They are nil in a process that was given no files.
var (
	testTimePassed *atomic.Int64
	testMachine    *struct{ wall, monotonic atomic.Int64 }
)

func init() {
	if gogetenv("E2E_CLOCK_MACHINE") == "" {
		return
	}
	testTimePassed = (*atomic.Int64)(mapTestClock("E2E_CLOCK_PASSED"))
	testMachine = (*struct{ wall, monotonic atomic.Int64 })(mapTestClock("E2E_CLOCK_MACHINE"))
}

func mapTestClock(variable string) unsafe.Pointer {
	const mapShared = 1
	path := []byte(gogetenv(variable) + "\x00")
	fd := open(&path[0], _O_RDONLY, 0)
	memory, errno := mmap(nil, physPageSize, _PROT_READ, mapShared, fd, 0)
	if fd < 0 || errno != 0 {
		throw("cannot map the file that " + variable + " names")
	}
	closefd(fd)
	return memory
}

//go:nosplit
func testNanotime() int64 {
	if testMachine == nil {
		return nanotime1()
	}
	for {
		offset := testMachine.monotonic.Load()
		now := nanotime1()
		// If the process was suspended between the two readings, they do not belong together,
		// and their sum would make the clock run backward.
		if offset == testMachine.monotonic.Load() {
			return now + offset + testTimePassed.Load()
		}
	}
}

func testNow() (sec int64, nsec int32, monotonic int64) {
	if testMachine == nil {
		return time_now()
	}
	for {
		wallOffset := testMachine.wall.Load()
		monotonicOffset := testMachine.monotonic.Load()
		sec, nsec, monotonic = time_now()
		if monotonicOffset != testMachine.monotonic.Load() {
			continue // suspended, as in testNanotime
		}
		passed := testTimePassed.Load()
		// Linux does not let its clock be set to a time before 1970.
		wall := max(0, sec*1e9+int64(nsec)+wallOffset+passed)
		return wall / 1e9, int32(wall % 1e9), monotonic + monotonicOffset + passed
	}
}
