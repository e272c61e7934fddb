package store

import (
	"errors"
	"os"
	"time"
)

const (
	// lockName is the file whose lock gives a process the data directory.
	lockName = "murmurate.lock"
	// lockTimeout is how long to wait for the lock, in case its holder is about to exit.
	lockTimeout    = 2 * time.Second
	lockRetryEvery = 50 * time.Millisecond
)

// ErrLocked means that another process has locked the data directory.
var ErrLocked = errors.New("another process uses it: give every node a data directory of its own")

// openAndLock opens a file with the given extra flags, and locks it until unlockAndClose.
func openAndLock(path string, flags int) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|flags, 0o600) //nolint:gosec // the operator named the directory
	if err != nil {
		return nil, err
	}

	deadline := time.Now().Add(lockTimeout)
	for {
		err := tryLock(f)
		if err == nil {
			return f, nil
		}
		mayRetry := errors.Is(err, ErrLocked) && time.Now().Before(deadline)
		if !mayRetry {
			return nil, errors.Join(err, f.Close())
		}
		time.Sleep(lockRetryEvery)
	}
}

// unlockAndClose releases the lock at once. Closing f is not enough while a child process that is
// being started has a copy of its descriptor.
func unlockAndClose(f *os.File) error {
	unlock(f)
	return f.Close()
}
