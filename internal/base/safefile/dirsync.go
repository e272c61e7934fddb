package safefile

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"syscall"
)

// SyncDir syncs a directory. open is os.Open, or the Open method of an os.Root. It is no error if the
// file system refuses to sync directories, as some shared folders do.
func SyncDir(open func(name string) (*os.File, error), name string) error {
	_, err := TrySyncDir(open, name)
	return err
}

// TrySyncDir is like [SyncDir], and also returns the file system's refusal, for a caller that warns about it.
func TrySyncDir(open func(name string) (*os.File, error), name string) (refusal, err error) {
	if runtime.GOOS == "windows" { // which has no such call
		return nil, nil
	}
	dir, err := open(name)
	if err != nil {
		return nil, err
	}
	err = Sync(dir)
	for _, refused := range []error{errors.ErrUnsupported, fs.ErrPermission, syscall.EINVAL, syscall.EBADF} {
		if errors.Is(err, refused) {
			return err, dir.Close()
		}
	}
	return nil, errors.Join(err, dir.Close())
}
