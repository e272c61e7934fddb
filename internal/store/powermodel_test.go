//go:build linux && (amd64 || arm64)

package store

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/diskfault"
)

// powerModel tracks what a power loss would leave of a directory tree. A write counts
// once its file is synced, and a name once its directory is. As on Linux, the
// writes before a failed sync stay readable but are never retried.
type powerModel struct {
	dir    string
	root   *inode
	inodes map[uint64]*inode
}

type inode struct {
	file *os.File // open, so that its number is not reused
	// names are the synced entries of a directory, and nil for a file.
	names    map[string]*inode
	synced   []byte
	unsynced []diskfault.Op
}

// theLink stands for the only symbolic link, and has its target as content.
var theLink = &inode{synced: []byte(guardTarget)}

func newPowerModel(dir string) *powerModel {
	m := &powerModel{inodes: make(map[uint64]*inode)}
	m.root = m.lookUp(dir)
	m.dir, _ = os.Readlink(m.root.path())
	var sync func(*inode)
	sync = func(n *inode) {
		if n == theLink {
			return
		}
		if n.names == nil {
			n.synced = n.cached()
			return
		}
		n.names = m.entries(n)
		for _, child := range n.names {
			sync(child)
		}
	}
	sync(m.root)
	return m
}

func (m *powerModel) close() {
	for _, n := range m.inodes {
		n.file.Close()
	}
}

func (m *powerModel) lookUp(path string) *inode {
	info, _ := os.Stat(path)
	number := info.Sys().(*syscall.Stat_t).Ino
	if m.inodes[number] == nil {
		n := new(inode)
		n.file, _ = os.Open(path)
		if info.IsDir() {
			n.names = make(map[string]*inode)
		}
		m.inodes[number] = n
	}
	return m.inodes[number]
}

func (n *inode) path() string { return fmt.Sprint("/proc/self/fd/", n.file.Fd()) }

// entries returns a directory as a process sees it.
func (m *powerModel) entries(dir *inode) map[string]*inode {
	names := make(map[string]*inode)
	list, _ := os.ReadDir(dir.path())
	for _, e := range list {
		names[e.Name()] = theLink
		if e.Type() != os.ModeSymlink {
			names[e.Name()] = m.lookUp(filepath.Join(dir.path(), e.Name()))
		}
	}
	return names
}

func (m *powerModel) apply(op diskfault.Op, fails bool) {
	if target, _ := os.Readlink(op.File); !strings.HasPrefix(target, m.dir) { // a rename, or a parent
		return
	}
	switch n := m.lookUp(op.File); {
	case op.Kind == "write" && !fails:
		n.unsynced = append(n.unsynced, op)
	case op.Kind != "sync":
	case fails:
		n.unsynced = nil
	case n.names != nil:
		n.names = m.entries(n)
	default:
		n.synced = n.flushed(n.cached(), func(int64) bool { return true })
		n.unsynced = nil
	}
}

// cached is a file as a process sees it.
func (n *inode) cached() []byte {
	b, _ := os.ReadFile(n.path())
	return b
}

// flushed is a file on disk if the unsynced writes to some of its sectors get there.
// cached is the result of n.cached.
func (n *inode) flushed(cached []byte, written func(sector int64) bool) []byte {
	if len(n.unsynced) == 0 && len(n.synced) == len(cached) {
		return n.synced
	}
	b := make([]byte, len(cached))
	copy(b, n.synced)
	for _, w := range n.unsynced {
		for at, end := w.Offset, min(w.Offset+w.Len, int64(len(b))); at < end; at = (at/512 + 1) * 512 {
			if written(at / 512) {
				copy(b[at:], cached[at:min(end, (at/512+1)*512)])
			}
		}
	}
	return b
}

// image is the content of files by their paths. A directory has nil. Images share their
// contents, which are never modified.
type image map[string][]byte

// oncePerInode returns a function that remembers the results of f.
func oncePerInode[T any](f func(*inode) T) func(*inode) T {
	results := make(map[*inode]T)
	return func(n *inode) T {
		result, known := results[n]
		if !known {
			result = f(n)
			results[n] = result
		}
		return result
	}
}

// images returns what a kill or a power loss could leave now.
func (m *powerModel) images() (all []image) {
	// This runs before every system call, so it reads each file and directory only once.
	entries := oncePerInode(m.entries)
	cached := oncePerInode((*inode).cached)

	synced := func(dir *inode) map[string]*inode { return dir.names }
	removalsOnly := func(dir *inode) map[string]*inode {
		names := maps.Clone(dir.names)
		now := entries(dir)
		maps.DeleteFunc(names, func(name string, n *inode) bool { // a rename replaces a name in one step
			return now[name] == nil && !slices.Contains(slices.Collect(maps.Values(now)), n)
		})
		return names
	}
	listings := []func(*inode) map[string]*inode{entries, synced, oncePerInode(removalsOnly)}
	for _, content := range []func(*inode) []byte{
		cached,
		func(n *inode) []byte { return n.synced },
		func(n *inode) []byte { return n.flushed(cached(n), func(sector int64) bool { return sector%2 == 0 }) },
		func(n *inode) []byte { return n.flushed(cached(n), func(sector int64) bool { return sector > 0 }) },
	} {
		contents := map[*inode][]byte{theLink: theLink.synced}
		for _, outer := range listings {
			for _, inner := range listings {
				files := make(image)
				add := func(path string, n *inode) {
					if n.names == nil && contents[n] == nil {
						contents[n] = content(n)
						if contents[n] == nil {
							contents[n] = []byte{} // an empty file, not a directory
						}
					}
					files[path] = contents[n]
				}
				for name, n := range outer(m.root) {
					add(name, n)
					if n.names != nil {
						for child, n := range inner(n) {
							add(filepath.Join(name, child), n)
						}
					}
				}
				if !slices.ContainsFunc(all, func(other image) bool { return maps.EqualFunc(other, files, bytes.Equal) }) {
					all = append(all, files)
				}
			}
		}
	}
	return all
}

func (files image) digest() uint64 {
	h := xxhash.New()
	for _, path := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintln(h, path, len(files[path]))
		h.Write(files[path])
	}
	return h.Sum64()
}

func (files image) create(t *testing.T, dir string) {
	for _, path := range slices.Sorted(maps.Keys(files)) {
		switch content := files[path]; {
		case content == nil:
			testkit.Must(t, os.Mkdir(filepath.Join(dir, path), 0o700))
		case string(content) == guardTarget:
			testkit.Must(t, os.Symlink(guardTarget, filepath.Join(dir, path)))
		default:
			testkit.Must(t, os.WriteFile(filepath.Join(dir, path), content, 0o600))
		}
	}
}
