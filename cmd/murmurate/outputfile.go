package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/murmurate/murmurate/internal/base/safefile"
)

// outputFile is the destination that the user has named for a backup or a report.
type outputFile interface {
	io.Writer
	// Commit completes the output.
	Commit() error
	// Discard abandons the output, unless Commit has succeeded.
	Discard()
}

// createOutput begins a file with mode 0600 that will replace path, or its target if path is a
// symbolic link. A pipe or a device cannot be replaced, so it is written directly.
func createOutput(path string) (outputFile, error) {
	switch info, err := os.Stat(path); {
	case err == nil && !info.Mode().IsRegular():
		file, err := os.OpenFile(path, os.O_WRONLY, 0) //nolint:gosec // the user names the file
		if err != nil {
			return nil, err
		}
		return directOutput{File: file}, nil
	case err == nil:
		path, err = filepath.EvalSymlinks(path)
		if err != nil {
			return nil, err
		}
	}

	file, err := safefile.CreateTemp(path, ".murmurate-*.tmp")
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		// The draft's random name would mean nothing to the user.
		return nil, fmt.Errorf("cannot create a file in %s: %w", filepath.Dir(path), failed.Err)
	}
	if err != nil {
		return nil, err
	}
	return atomicOutput{File: file}, nil
}

// atomicOutput replaces a regular file.
type atomicOutput struct{ *safefile.File }

func (o atomicOutput) Commit() error {
	if err := o.File.Commit(); err != nil {
		return err
	}
	// The file is complete, so it is no failure if the directory cannot be opened or synced.
	_ = safefile.SyncDir(os.Open, filepath.Dir(o.Name()))
	return nil
}

// directOutput writes to a pipe or a device.
type directOutput struct{ *os.File }

func (o directOutput) Commit() error { return o.Close() }

func (o directOutput) Discard() { _ = o.Close() }
