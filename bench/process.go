package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// process is the id of one.
type process int32

// usage is what processes have taken.
type usage struct {
	cpu      time.Duration // user and system, of all threads
	resident int64         // bytes
	written  int64         // bytes, in whole pages, that are sent to disks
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
		io, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", p))
		if err != nil {
			return u, err
		}
		var written int64
		_, rest, _ := strings.Cut(string(io), "\nwrite_bytes:")
		if _, err := fmt.Sscan(rest, &written); err != nil {
			return u, err
		}
		u.written += written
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
	return usage{after.cpu - before.cpu, after.resident - before.resident, after.written - before.written}, err
}
