package rules

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/murmurate/murmurate/internal/resources"
)

// Limits of a directory with its subdirectories.
const (
	maxEntries = 100_000
	maxTotal   = 64 << 20
)

// snapshot is what a directory held at one time.
type snapshot struct {
	files            []file
	errors, warnings problems

	keepData bool
	room     *resources.Room
	// unkept is the first file for which there was no room. Neither it nor later files have their data.
	unkept  string
	entries int
	size    int64
	buffer  []byte // for reading, shared by all files
}

type file struct {
	path string
	sum  [sha256.Size]byte
	data []byte
}

// readFiles reads the rule files below dir, in the order of their paths.
func readFiles(dir string, room *resources.Room) *snapshot {
	return (&snapshot{keepData: true, room: room}).readDir(dir)
}

// readSums is like readFiles, but keeps only the checksums.
func readSums(dir string) *snapshot { return new(snapshot).readDir(dir) }

func (s *snapshot) readDir(dir string) *snapshot {
	s.buffer = make([]byte, 32<<10)
	s.walk(dir)
	if s.exceeded() {
		s.errors.addf(dir, 0, "has more than %d files or %d MiB: name a directory that holds only rule files", maxEntries, maxTotal>>20)
	}
	return s
}

func (s *snapshot) exceeded() bool { return s.entries > maxEntries || s.size > maxTotal }

func (s *snapshot) equal(other *snapshot) bool {
	return slices.Equal(s.errors, other.errors) &&
		slices.EqualFunc(s.files, other.files, func(a, b file) bool { return a.path == b.path && a.sum == b.sum })
}

func (s *snapshot) walk(dir string) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, syscall.ENOTDIR) {
		err = errors.New("not a directory: name the directory that holds the rule files")
	}
	if err != nil {
		s.unreadable(dir, err)
		return
	}
	for _, entry := range entries {
		s.entries++
		if s.exceeded() {
			return
		}
		name := entry.Name()
		path := filepath.Join(dir, entry.Name())
		switch {
		case strings.HasPrefix(name, ".") || name == "lost+found":
			// Kubernetes keeps the versions of a ConfigMap in ..data and its like.
		case entry.IsDir():
			s.walk(path)
		case isLeftover(name):
			s.warnings.addf(path, 0, "skipped as a temporary or backup file: delete it, or rename it to load it")
		default:
			if err := s.read(path); err != nil {
				s.unreadable(path, err)
			}
		}
	}
}

var leftoverExtensions = []string{".bak", ".orig", ".rej", ".swp", ".swo", ".tmp"}

// isLeftover recognizes the files that editors and patch leave beside the original.
func isLeftover(name string) bool {
	return strings.HasSuffix(name, "~") || (strings.HasPrefix(name, "#") && strings.HasSuffix(name, "#")) ||
		strings.Contains(name, "___jb_") || slices.Contains(leftoverExtensions, strings.ToLower(filepath.Ext(name)))
}

func (s *snapshot) read(path string) error {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return err
	case info.IsDir():
		s.warnings.addf(path, 0, "a link to a directory is not followed: link the files instead")
		return nil
	case !info.Mode().IsRegular(): // opening a pipe could block forever
		return errors.New("not a regular file: move it out of the directory")
	case info.Size() > maxFile:
		return errFileTooLarge
	}
	f, err := os.Open(path) //nolint:gosec // the operator names the directory
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // nothing was written
	var data bytes.Buffer
	sum := sha256.New()
	var w io.Writer = sum
	if s.keepData && !s.room.Has(info.Size()) {
		s.keepData = false
		s.unkept = path
	}
	if s.keepData {
		data.Grow(int(info.Size()))
		w = io.MultiWriter(sum, &data)
	}
	n, err := io.CopyBuffer(w, io.LimitReader(f, maxFile+1), s.buffer) // Parse refuses a file that has grown
	s.size += n
	s.files = append(s.files, file{path, [sha256.Size]byte(sum.Sum(nil)), data.Bytes()})
	return err
}

func (s *snapshot) unreadable(path string, err error) {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	s.errors.add(Problem{Source: path, Detail: fmt.Sprintf("cannot be read: %v", err)})
}

// compile turns the files into a Set, and reports the problems of all of them.
func (s *snapshot) compile(o Options) (*Set, error) {
	if err := s.errors.err(); err != nil {
		return nil, err
	}
	if s.unkept != "" {
		return nil, &Error{[]Problem{{Source: s.unkept, Detail: s.room.Refusal()}}}
	}
	c := newCompiler(o)
	c.warnings.add(s.warnings...)
	for _, f := range s.files {
		if c.stopped() {
			break
		}
		p := parser{Options: o, source: f.path}
		if config := p.parse(f.data); len(p.errors) == 0 {
			c.add(&config)
			continue
		}
		if ext := strings.ToLower(filepath.Ext(f.path)); ext != ".yaml" && ext != ".yml" {
			p.errors[0].Detail += "; if this is not a rule file, move it out of the directory"
		}
		c.errors.add(p.errors...)
		c.isFull = p.isFull
	}
	return c.finish()
}
