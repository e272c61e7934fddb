package safefile

import (
	"errors"
	"os"
	"path/filepath"
)

// File is an open draft. The caller writes to it, and then calls Commit or Discard instead of Close.
type File struct {
	*os.File
	fs     fileSystem
	draft  string
	target string
	// finished is set once the draft has been renamed or removed. From then on, its name may
	// belong to another draft.
	finished bool
}

// Write replaces the file at path with content. The draft is named as for [Create].
func Write(path, draft string, content []byte) error {
	f, err := Create(path, draft)
	if err != nil {
		return err
	}
	defer f.Discard()

	// Positional writes are the ones that package diskfault can fail in tests.
	if _, err := f.WriteAt(content, 0); err != nil {
		return err
	}
	return f.Commit()
}

// Create begins a replacement for the file at path, which need not exist. draft is a path in the
// same directory. A draft that a crash has left there is overwritten.
func Create(path, draft string) (*File, error) {
	return create(osFileSystem{}, path, draft)
}

// CreateIn is like [Create] for names within dir.
func CreateIn(dir *os.Root, name, draft string) (*File, error) {
	return create(dir, name, draft)
}

// CreateTemp is like [Create] for a directory that other processes also write to. The draft gets
// an unused name, which [os.CreateTemp] makes from pattern.
func CreateTemp(path, pattern string) (*File, error) {
	file, err := os.CreateTemp(filepath.Dir(path), pattern)
	if err != nil {
		return nil, err
	}
	return &File{File: file, fs: osFileSystem{}, draft: file.Name(), target: path}, nil
}

func create(fs fileSystem, target, draft string) (*File, error) {
	file, err := fs.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	return &File{File: file, fs: fs, draft: draft, target: target}, nil
}

// Commit syncs and closes the draft, and renames it over the old file. After an error, the old
// file is unchanged and the draft has been discarded.
func (f *File) Commit() error {
	defer f.Discard()

	if err := errors.Join(Sync(f.File), f.Close()); err != nil {
		return err
	}
	if err := f.fs.Rename(f.draft, f.target); err != nil {
		return err
	}
	f.finished = true
	return nil
}

// Discard closes and removes the draft. It does nothing after Commit, so it can be deferred.
func (f *File) Discard() {
	if f.finished {
		return
	}
	f.finished = true

	// A failure here only leaves a draft behind, as a crash would.
	_ = f.Close()
	_ = f.fs.Remove(f.draft)
}

// fileSystem is an [os.Root] or osFileSystem.
type fileSystem interface {
	OpenFile(name string, flag int, perm os.FileMode) (*os.File, error)
	Rename(from, to string) error
	Remove(name string) error
}

// osFileSystem takes ordinary paths.
type osFileSystem struct{}

func (osFileSystem) OpenFile(name string, flag int, perm os.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm) //nolint:gosec // the operator named the directory
}

func (osFileSystem) Rename(from, to string) error { return os.Rename(from, to) }

func (osFileSystem) Remove(name string) error { return os.Remove(name) }
