//go:build linux || darwin || freebsd

package store

import "syscall"

// freeSpace returns the bytes that this process may still write to the file system of dir.
func freeSpace(dir string) (bytes uint64, known bool) {
	var stats syscall.Statfs_t
	if err := syscall.Statfs(dir, &stats); err != nil || stats.Blocks == 0 { // some file systems report no size
		return 0, false
	}
	return uint64(max(stats.Bavail, 0)) * uint64(stats.Bsize), true //nolint:unconvert // the types differ by platform
}
