package main

import (
	"fmt"
	"os"
	"path/filepath"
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
		written, err := procField(fmt.Sprintf("/proc/%d/io", p), "write_bytes")
		if err != nil {
			return u, err
		}
		u.written += written
		u.cpu += time.Duration(cpu.Nano())
		u.resident += pages * int64(os.Getpagesize())
	}
	return u, nil
}

// wakeUps counts how often the threads of processes have gone to sleep.
func wakeUps(processes []process) (total int64, err error) {
	for _, p := range processes {
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", p))
		if err != nil {
			return 0, err
		}
		for _, thread := range threads {
			n, err := procField(fmt.Sprintf("/proc/%d/task/%s/status", p, thread.Name()), "voluntary_ctxt_switches")
			if err != nil {
				return 0, err
			}
			total += n
		}
	}
	return total, nil
}

// procField reads a number from a file that has lines of the form "name: value".
func procField(file, name string) (value int64, err error) {
	text, err := os.ReadFile(filepath.Clean(file))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\n"+name+":")
	_, err = fmt.Sscan(rest, &value)
	return value, err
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

// sleeping returns an argument for during that only waits.
func sleeping(d time.Duration) func() error {
	return func() error {
		time.Sleep(d)
		return nil
	}
}
