//go:build !linux && !darwin && !freebsd

package store

// freeSpace is unknown on this platform. A checkpoint then stops when a write fails.
func freeSpace(string) (bytes uint64, known bool) { return 0, false }
