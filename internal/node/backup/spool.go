package backup

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"sync/atomic"
)

const (
	// spoolMemory is the largest file that a restore prefers to keep in memory.
	spoolMemory = 1 << 20
	// maxSpoolMemory is what all restores together keep there if they cannot create temporary
	// files, as in a container with a read-only file system.
	maxSpoolMemory = 64 << 20
	// spoolChunk is the unit in which memory grows.
	spoolChunk = 64 << 10
)

// spooled is the sum of spool.excess in this process.
var spooled atomic.Int64

// spool keeps a file so that it can be verified before any of it is used.
type spool struct {
	dir    string // of the temporary file; empty for os.TempDir
	chunks []*bytes.Buffer
	file   *os.File // has everything once it exists
	noFile error    // why it cannot be created
	size   int64
	excess int64 // what it has taken since it failed to create a file
}

func (s *spool) Write(b []byte) (n int, err error) {
	s.size += int64(len(b))
	if s.size > spoolMemory && s.file == nil && s.noFile == nil {
		err = s.moveToFile()
	}
	switch {
	case err != nil:
	case s.file != nil:
		_, err = s.file.Write(b)
	case s.noFile != nil && !s.reserve(len(b)):
		err = s.noFile
	default:
		if len(s.chunks) == 0 || s.chunks[len(s.chunks)-1].Available() < len(b) {
			s.chunks = append(s.chunks, bytes.NewBuffer(make([]byte, 0, max(spoolChunk, len(b)))))
		}
		s.chunks[len(s.chunks)-1].Write(b)
	}
	if err != nil {
		return 0, fmt.Errorf("cannot keep the backup in a temporary file: %w; the node needs room in node.data_dir, or without one in $TMPDIR", err)
	}
	return len(b), nil
}

// reserve reports whether n more bytes may stay in memory.
func (s *spool) reserve(n int) bool {
	s.excess += int64(n)
	return spooled.Add(int64(n)) <= maxSpoolMemory && s.size <= maxSpoolMemory
}

func (s *spool) moveToFile() error {
	inMemory := s.reader()
	s.file, s.noFile = os.CreateTemp(s.dir, "murmurate-restore-*")
	if s.file == nil {
		return nil
	}
	_ = os.Remove(s.file.Name()) // so that a crash leaves nothing; on Windows, close removes it
	s.chunks = nil
	_, err := io.Copy(s.file, inMemory)
	return err
}

// reader reads everything that was written.
func (s *spool) reader() io.Reader {
	if s.file != nil {
		return io.NewSectionReader(s.file, 0, s.size)
	}
	readers := make([]io.Reader, len(s.chunks))
	for i, chunk := range s.chunks {
		readers[i] = bytes.NewReader(chunk.Bytes())
	}
	return io.MultiReader(readers...)
}

func (s *spool) close() {
	spooled.Add(-s.excess)
	if s.file != nil {
		_ = s.file.Close()
		_ = os.Remove(s.file.Name())
	}
}
