package config

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/resources"
)

// files records the files and directory listings that a configuration was read from, so
// that changes can be detected.
type files struct {
	contents map[string]content // by path
	lists    map[string]content // by path of the directory
	pipes    pipes
	// room bounds the memory of a reload. It is nil at a start.
	room *resources.Room
}

// pipes holds, by path, the content of files that can be read only once.
type pipes map[string][]byte

// content is the hash of a file, or the error from reading it.
type content struct {
	sum [sha256.Size]byte
	err string
}

func contentOf(data []byte, err error) content {
	if err != nil {
		return content{err: err.Error()}
	}
	return content{sum: sha256.Sum256(data)}
}

func newFiles() *files {
	return &files{contents: make(map[string]content), lists: make(map[string]content), pipes: make(pipes)}
}

var errNotRegular = errors.New("cannot be read: not a regular file")

// read reads and records a regular file. Its errors omit the name.
func (f *files) read(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !f.room.Has(info.Size()) { //nolint:gosec // as in copyFile
		f.note(path)
		return nil, tooLargeError{f.room}
	}
	var data bytes.Buffer
	if err := f.copy(&data, path); err != nil {
		return nil, err
	}
	return data.Bytes(), nil
}

// note records the content of a file without holding it in memory.
func (f *files) note(path string) { _ = f.copy(io.Discard, path) } // copy records the error too

// copy writes a regular file to w, and records its content or the error.
func (f *files) copy(w io.Writer, path string) error {
	sum := sha256.New()
	info, err := os.Stat(path) //nolint:gosec // as in copyFile
	switch {
	case err != nil:
		err = unreadable(err)
	case !info.Mode().IsRegular():
		err = errNotRegular // opening a pipe could block forever
	case info.Size() > maxFile:
		err = errTooLarge
	default:
		if buffer, ok := w.(*bytes.Buffer); ok {
			buffer.Grow(int(info.Size()) + 1) // never nil, even for an empty file
		}
		err = copyFile(io.MultiWriter(w, sum), path)
	}
	f.contents[path] = contentOf(sum.Sum(nil), err)
	return err
}

// readFileOrPipe is like read, but also accepts a pipe, such as /dev/stdin. A
// pipe is read once and is not watched.
func (f *files) readFileOrPipe(path string) ([]byte, error) {
	if data, ok := f.pipes[path]; ok {
		return data, nil
	}
	if info, err := os.Stat(path); err != nil || info.Mode().IsRegular() { //nolint:gosec // as in copyFile
		return f.read(path)
	}
	var data bytes.Buffer
	if err := copyFile(&data, path); err != nil {
		f.note(path) // watch for a file to replace it
		return nil, err
	}
	f.pipes[path] = data.Bytes()
	return data.Bytes(), nil
}

// policyFiles are the extensions of the files in policies_dir.
var policyFiles = []string{".yaml", ".yml", ".json", ".toml"}

// list returns the sorted names of the policy files in dir. It skips hidden entries, such
// as the ".." directories in which Kubernetes keeps the versions of a volume.
func (f *files) list(dir string) (names []string, err error) {
	defer func() { f.lists[dir] = contentOf([]byte(strings.Join(names, "\x00")), err) }()
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, unreadable(err)
	}
	for _, entry := range entries {
		name := entry.Name()
		if !strings.HasPrefix(name, ".") && slices.Contains(policyFiles, strings.ToLower(filepath.Ext(name))) {
			names = append(names, name)
		}
	}
	return names, nil
}

// rescan returns the current state of the same files and directories.
func (f *files) rescan() *files {
	now := newFiles()
	for dir := range f.lists {
		names, _ := now.list(dir) // errors are remembered, here and below
		for _, name := range names {
			now.note(filepath.Join(dir, name))
		}
	}
	now.add(f)
	return now
}

// add records the current content of the files in other that f lacks.
func (f *files) add(other *files) {
	for path := range other.contents {
		if _, done := f.contents[path]; !done {
			f.note(path)
		}
	}
}

// equal reports whether f and other recorded the same files with the same content.
func (f *files) equal(other *files) bool {
	return maps.Equal(f.contents, other.contents) && maps.Equal(f.lists, other.lists)
}

// maxFile is the largest file that is read, in bytes.
const maxFile = 128 << 20

var errTooLarge = fmt.Errorf("cannot be read: larger than %d MiB", maxFile>>20)

// copyFile writes a file that the operator named to w. Its errors omit the name.
func copyFile(w io.Writer, path string) error {
	info, err := os.Stat(path) //nolint:gosec // as below
	if err == nil && info.Mode().Type() == fs.ModeNamedPipe && !isOpen(path) {
		return errPipe
	}
	f, err := os.Open(path) //nolint:gosec // reading the operator's files is what this package is for
	if err != nil {
		return unreadable(err)
	}
	defer f.Close() //nolint:errcheck // nothing was written
	switch n, err := io.Copy(w, io.LimitReader(f, maxFile+1)); {
	case err != nil:
		return unreadable(err)
	case n > maxFile:
		return errTooLarge
	}
	return nil
}

var errPipe = errors.New("cannot be read: it is a named pipe, which could block forever; use a file or /dev/stdin")

// isOpen reports whether path names an inherited file descriptor, such as the pipe of a
// shell's <(command). Opening it does not block, because it has or had a writer.
func isOpen(path string) bool {
	return path == "/dev/stdin" || strings.HasPrefix(path, "/dev/fd/") || strings.HasPrefix(path, "/proc/self/fd/")
}

// unreadable wraps a file error, replacing its path with a hint if one applies.
func unreadable(err error) error {
	if of, ok := errors.AsType[*fs.PathError](err); ok {
		err = of.Err
		if hint := pathHint(of.Path); hint != "" && errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%w (%s)", err, hint)
		}
	}
	return fmt.Errorf("cannot be read: %w", err)
}
