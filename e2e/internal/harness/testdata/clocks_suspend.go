// The harness builds this file in place of internal/base/uptime/suspended_linux.go; see clocksbuild_linux.go.

package uptime

import (
	"os"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

type machineOffsets struct{ wall, monotonic, slept atomic.Int64 }

var machine = mapMachine(os.Getenv("E2E_CLOCK_MACHINE"))

func mapMachine(path string) *machineOffsets {
	if path == "" {
		return new(machineOffsets)
	}
	file, err := os.Open(path)
	if err != nil {
		panic(err)
	}
	defer file.Close()
	memory, err := syscall.Mmap(int(file.Fd()), 0, os.Getpagesize(), syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	return (*machineOffsets)(unsafe.Pointer(&memory[0]))
}

// Suspended returns how long the test has let the machine sleep.
func Suspended() time.Duration { return time.Duration(machine.slept.Load()) }
