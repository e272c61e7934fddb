//go:build unix

package resources

import "syscall"

// DescriptorLimit returns the process's limit on open files.
func DescriptorLimit() Descriptors {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return unlimited
	}
	return Descriptors(min(limit.Cur, unlimited))
}
