//go:build aix || solaris

package store

import (
	"errors"
	"os"
	"syscall"
)

func tryLock(f *os.File) error {
	err := syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK})
	if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES) {
		return ErrLocked
	}
	return os.NewSyscallError("fcntl", err)
}

// unlock has nothing to do: a child process does not inherit this kind of lock.
func unlock(*os.File) {}
