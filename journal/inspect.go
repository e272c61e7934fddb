package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
)

var errEmptyFile = errors.New("the file is empty")

// prepare leaves a file at path that bbolt can be trusted with: a new one, the
// existing one, or a replacement with the intact records of a damaged one.
func prepare(path string, log *slog.Logger) error {
	there, err := exists(path)
	if err != nil {
		return err
	}
	if !there {
		if err := syncParents(filepath.Dir(path)); err != nil {
			return err
		}
		return create(path)
	}
	intact, damage, err := inspect(path)
	if err != nil || damage == nil {
		return err
	}
	aside, err := replace(path, intact)
	if err != nil {
		return fmt.Errorf("%s is damaged (%w) and its replacement cannot be written: %w; the file is unchanged, so free space or repair the disk and start again",
			path, damage, err)
	}
	recovered := 0
	for _, records := range intact {
		recovered += len(records)
	}
	message := "the data file is damaged; it was set aside and its intact records were copied to a new file"
	if recovered == 0 {
		message = "the data file is damaged and nothing was recovered; it was set aside and replaced with an empty file"
	}
	log.Error(message, "file", path, "kept_as", aside, "records_recovered", recovered, "damage", damage)
	if err := syncDir(filepath.Dir(path)); err != nil {
		return err
	}
	removeAsides(path, aside, log)
	return nil
}

// inspect returns the intact records of the file at path, and its damage if
// there is any. err means that the file could not be examined.
func inspect(path string) (intact changes, damage, err error) {
	release, damage, err := lock(path)
	if err != nil {
		return nil, nil, err
	}
	whole, walked := read(path)
	if release != nil {
		err = release()
	}
	if whole == nil { // it could not be opened
		return nil, nil, errors.Join(walked, err)
	}
	intact = make(changes)
	for name, records := range whole {
		if len(records) > 0 {
			intact[Bucket(name)] = records
		}
	}
	if damage == nil || walked != nil && !errors.Is(damage, errEmptyFile) {
		damage = walked // more specific than bbolt's error
	}
	return intact, damage, err
}

// lock keeps other processes from the file while it is read. damage says why
// bbolt does not even take it for one of its own.
func lock(path string) (release func() error, damage, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, nil, err
	}
	if info.Size() == 0 {
		return nil, errEmptyFile, nil
	}
	// bbolt unlocks a writable file before closing it, but not a read-only one.
	var file *os.File
	o := options(true)
	o.OpenFile = func(name string, flag int, perm fs.FileMode) (_ *os.File, err error) {
		file, err = os.OpenFile(name, flag, perm) //nolint:gosec // the operator named it
		return file, err
	}
	db, err := bbolt.Open(path, 0o600, o)
	switch {
	case err == nil:
		return func() error { unlock(file); return db.Close() }, nil, nil
	case errors.Is(err, berrors.ErrTimeout):
		return nil, nil, ErrLocked
	case isSystem(err):
		return nil, nil, err
	}
	return nil, err, nil
}

// isSystem reports whether err is the operating system's, and so says nothing
// of the file's content.
func isSystem(err error) bool {
	var path *fs.PathError
	var number syscall.Errno
	return errors.As(err, &path) || errors.As(err, &number)
}
