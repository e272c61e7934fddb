//go:build linux && (amd64 || arm64)

package journal

import (
	"bytes"
	"os"
	"path/filepath"
	"syscall"

	"github.com/murmurate/murmurate/internal/diskfault"
)

// powerModel tracks what a power loss would leave of a data file. A write counts
// once its file is synced, and a name once its directory is. As on Linux, the
// writes before a failed sync stay readable but are never retried.
type powerModel struct {
	dir   string
	files map[uint64]*modelFile // by inode
	named *modelFile            // what the data file's name durably refers to
}

type modelFile struct {
	file     *os.File // open, so that its inode is not reused
	synced   []byte
	unsynced []diskfault.Op
}

func newPowerModel(dir string) *powerModel {
	m := &powerModel{dir: dir, files: make(map[uint64]*modelFile)}
	m.named = m.current()
	return m
}

func (m *powerModel) close() {
	for _, f := range m.files {
		f.file.Close()
	}
}

func (m *powerModel) current() *modelFile { return m.lookUp(filepath.Join(m.dir, fileName)) }

func (m *powerModel) lookUp(path string) *modelFile {
	info, err := os.Stat(path)
	if err != nil || info.IsDir() {
		return nil
	}
	inode := info.Sys().(*syscall.Stat_t).Ino
	if m.files[inode] == nil {
		f := new(modelFile)
		f.file, _ = os.Open(path)
		f.synced = f.cached()
		m.files[inode] = f
	}
	return m.files[inode]
}

func (m *powerModel) apply(op diskfault.Op, fails bool) {
	switch f := m.lookUp(op.File); {
	case op.Kind == "write" && !fails:
		f.unsynced = append(f.unsynced, op)
	case op.Kind != "sync":
	case f == nil:
		if dir, _ := os.Readlink(op.File); dir == m.dir && !fails {
			m.named = m.current()
		}
	case fails:
		f.unsynced = nil
	default:
		f.synced, f.unsynced = f.flushed(), nil
	}
}

// images returns the data files that a crash could leave now; nil is no file.
func (m *powerModel) images() (all [][]byte) {
	for _, f := range []*modelFile{m.named, m.current()} {
		if f == nil {
			all = append(all, nil)
		} else {
			all = append(all, f.cached(), f.synced, f.flushed())
		}
	}
	return all
}

// cached is the file as a process sees it.
func (f *modelFile) cached() []byte {
	var b bytes.Buffer
	f.file.Seek(0, 0)
	b.ReadFrom(f.file)
	return b.Bytes()
}

// flushed is the file on disk if the unsynced writes get there.
func (f *modelFile) flushed() []byte {
	cached := f.cached()
	b := make([]byte, len(cached))
	copy(b, f.synced)
	for _, w := range f.unsynced {
		copy(b[w.Offset:], cached[w.Offset:w.Offset+w.Len])
	}
	return b
}
