package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
)

const (
	// fileName is that of the file in a data directory.
	fileName = "murmurate.db"
	// lockPatience is how long to wait for a process that is about to end.
	lockPatience = 2 * time.Second
)

// ErrLocked means that another process has the data directory.
var ErrLocked = errors.New("another process uses it: give every node a data directory of its own")

// Journal is the file of one node. It is safe for concurrent use.
type Journal struct {
	path    string
	dir     *os.File    // holds the directory lock
	file    *os.File    // the data file, for rollBack
	opened  fs.FileInfo // of the file
	trouble trouble
	backlog backlog

	mu     sync.Mutex // held during a transaction
	db     *bbolt.DB
	failed *failedCommit // not rolled back yet
	closed bool
}

// Open opens the file in dir, both of which are made if they do not exist,
// for their owner only. What is damaged is set aside and told to log, which
// may be nil. The error is for a directory that cannot be used, such as
// ErrLocked, and names it.
func Open(dir string, log *slog.Logger) (*Journal, error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	j := &Journal{path: filepath.Join(dir, fileName)}
	if err := j.open(dir, log); err != nil {
		return nil, fmt.Errorf("data directory %s: %w", dir, errors.Join(err, j.release()))
	}
	return j, nil
}

func (j *Journal) open(dir string, log *slog.Logger) (err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if j.dir, err = os.Open(dir); err != nil { //nolint:gosec // the operator named it
		return err
	}
	if err := lockDir(j.dir); err != nil {
		return err
	}
	if err := prepare(j.path, log); err != nil {
		return err
	}
	if j.db, err = bbolt.Open(j.path, 0o600, options(false)); err != nil {
		return lockError(err)
	}
	if j.file, err = os.OpenFile(j.path, os.O_RDWR, 0); err != nil {
		return err
	}
	if j.opened, err = j.file.Stat(); err != nil {
		return err
	}
	// The previous process may have been killed between a write and its sync.
	return errors.Join(j.file.Sync(), syncDir(dir))
}

// options are those of the file. Its list of free pages is not kept but made
// anew by Open, so nothing depends on it.
func options(readOnly bool) *bbolt.Options {
	return &bbolt.Options{
		Timeout: lockPatience, PageSize: pageBytes, ReadOnly: readOnly,
		NoFreelistSync: true, FreelistType: bbolt.FreelistMapType, NoStatistics: true,
	}
}

func lockError(err error) error {
	if errors.Is(err, berrors.ErrTimeout) {
		return ErrLocked
	}
	return err
}

// syncDir makes a new file's name as durable as its content. Windows has no
// such call, nor need of one.
func syncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	d, err := os.Open(dir) //nolint:gosec // the operator named it
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// syncParents makes the names of dir and its parents durable, since any of them
// may be new. It stops at one that this process cannot have written to.
func syncParents(dir string) error {
	dir, err := filepath.Abs(dir)
	for err == nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		err = syncDir(dir)
	}
	for _, foreign := range []error{fs.ErrPermission, errors.ErrUnsupported, syscall.EINVAL, syscall.EROFS} {
		if errors.Is(err, foreign) {
			return nil
		}
	}
	return err
}

// Close releases the file. It waits for a Put in progress.
func (j *Journal) Close() error {
	_ = j.commit(nil) // nothing that is still unwritten was acknowledged
	return j.release()
}

func (j *Journal) release() (err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return nil
	}
	j.closed = true
	if j.db != nil {
		err = j.db.Close()
	}
	if j.dir != nil {
		unlock(j.dir)
	}
	for _, f := range []*os.File{j.file, j.dir} {
		if f != nil {
			err = errors.Join(err, f.Close())
		}
	}
	return err
}

// exists reports whether there is a file at path.
func exists(path string) (bool, error) {
	_, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
