package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// atomicFile replaces a private file. A crash or an error leaves either the whole new
// content or the old one.
type atomicFile struct {
	*os.File
	// target is the path that Commit replaces. It is empty for a pipe or a device.
	target string
}

// createAtomic begins a file with mode 0600 beside path, or beside its target if it is a symbolic
// link. A pipe or a device cannot be replaced, so it is written directly.
func createAtomic(path string) (*atomicFile, error) {
	switch info, err := os.Stat(path); {
	case err == nil && !info.Mode().IsRegular():
		file, err := os.OpenFile(path, os.O_WRONLY, 0) //nolint:gosec // the user names the file
		if err != nil {
			return nil, err
		}
		return &atomicFile{File: file}, nil
	case err == nil:
		path, err = filepath.EvalSymlinks(path)
		if err != nil {
			return nil, err
		}
	}
	file, err := os.CreateTemp(filepath.Dir(path), ".murmurate-*.tmp")
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("cannot create a file in %s: %w", filepath.Dir(path), failed.Err)
	}
	return &atomicFile{File: file, target: path}, err
}

// Commit puts the content on disk under the path.
func (f *atomicFile) Commit() error {
	if f.target == "" {
		return f.Close()
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), f.target); err != nil {
		return err
	}
	if dir, err := os.Open(filepath.Dir(f.target)); err == nil {
		_, _ = dir.Sync(), dir.Close() // not every system can sync a directory
	}
	f.target = ""
	return nil
}

// Discard drops the content, unless Commit has succeeded.
func (f *atomicFile) Discard() {
	_ = f.Close()
	if f.target != "" {
		_ = os.Remove(f.Name())
	}
}
