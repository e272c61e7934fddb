package dirsync

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"syscall"

	"github.com/murmurate/murmurate/internal/base/filesync"
)

// Sync syncs a directory. open is os.Open, or the Open method of an os.Root. It is no error if the
// file system refuses to sync directories, as some shared folders do.
func Sync(open func(name string) (*os.File, error), name string) error {
	_, err := Try(open, name)
	return err
}

// Try is like [Sync], and also returns the file system's refusal, for a caller that warns about it.
func Try(open func(name string) (*os.File, error), name string) (refusal, err error) {
	if runtime.GOOS == "windows" { // which has no such call
		return nil, nil
	}
	dir, err := open(name)
	if err != nil {
		return nil, err
	}
	err = filesync.File(dir)
	for _, refused := range []error{errors.ErrUnsupported, fs.ErrPermission, syscall.EINVAL, syscall.EBADF} {
		if errors.Is(err, refused) {
			return err, dir.Close()
		}
	}
	return nil, errors.Join(err, dir.Close())
}
