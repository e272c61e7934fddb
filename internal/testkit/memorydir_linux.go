package testkit

import "syscall"

// memoryDir returns a writable directory in memory, or "" if there is none with enough room.
func memoryDir() string {
	const (
		dir          = "/dev/shm"
		minFreeBytes = 2 << 30 // a container often has only 64 MiB
		writable     = 2       // W_OK in access(2)
	)
	var stats syscall.Statfs_t
	if err := syscall.Statfs(dir, &stats); err != nil {
		return ""
	}

	freeBytes := stats.Bavail * uint64(stats.Bsize)
	if freeBytes < minFreeBytes || syscall.Access(dir, writable) != nil {
		return ""
	}
	return dir
}
