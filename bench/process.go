package main

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// process is the id of one.
type process int32

// usage is what processes have taken.
type usage struct {
	cpu      time.Duration // user and system, of all threads
	resident int64         // bytes
}

func usageOf(processes ...process) (u usage, err error) {
	for _, p := range processes {
		var cpu unix.Timespec
		if err := unix.ClockGettime(^int32(p)<<3|2, &cpu); err != nil { // the clock of clock_getcpuclockid(3)
			return u, fmt.Errorf("process %d: %w", p, err)
		}
		statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p))
		if err != nil {
			return u, err
		}
		var size, pages int64
		if _, err := fmt.Sscan(string(statm), &size, &pages); err != nil {
			return u, err
		}
		u.cpu += time.Duration(cpu.Nano())
		u.resident += pages * int64(os.Getpagesize())
	}
	return u, nil
}

// during is what processes take more while do runs.
func during(processes []process, do func() error) (usage, error) {
	before, err := usageOf(processes...)
	if err != nil {
		return usage{}, err
	}
	if err := do(); err != nil {
		return usage{}, err
	}
	after, err := usageOf(processes...)
	return usage{after.cpu - before.cpu, after.resident - before.resident}, err
}
