//go:build unix && !aix && !solaris

package journal

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// lockDir locks dir until unlock. bbolt's own lock is on the data file,
// so it does not cover the time in which that file is replaced or reopened.
func lockDir(dir *os.File) error {
	for end := time.Now().Add(lockPatience); time.Now().Before(end); time.Sleep(lockPatience / 40) {
		// Any other error is from a file system that cannot lock directories.
		if !errors.Is(syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
			return nil
		}
	}
	return ErrLocked
}

// unlock releases the lock on a file or directory at once. Closing f is not enough while a
// child process that is being started has a copy of its descriptor.
func unlock(f *os.File) { _ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN) }
