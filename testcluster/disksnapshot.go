package testcluster

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
)

// snapshot is the content of a data directory's files, by path.
//
// A killed node still has to be closed to free its goroutines, and closing
// writes to disk what a killed process never would. A snapshot from the moment
// of the kill undoes that.
type snapshot map[string][]byte

// takeSnapshot reads dir until two readings agree, because the node may be
// writing.
func takeSnapshot(dir string) (snapshot, error) {
	var last snapshot
	for range 1000 {
		s := make(snapshot)
		err := eachFile(dir, func(path string) (err error) {
			s[path], err = os.ReadFile(path)    //nolint:gosec // the test's own directory
			if errors.Is(err, fs.ErrNotExist) { // a compaction has removed it, so the next reading differs
				return nil
			}
			return err
		})
		if err != nil || (last != nil && maps.EqualFunc(s, last, bytes.Equal)) {
			return s, err
		}
		last = s
	}
	return nil, errors.New("the files keep changing")
}

// restore puts the files of dir back as they were.
func (s snapshot) restore(dir string) error {
	err := eachFile(dir, func(path string) error {
		if _, existed := s[path]; existed {
			return nil
		}
		return os.Remove(path)
	})
	for path, content := range s {
		err = errors.Join(err, os.WriteFile(path, content, 0o600))
	}
	return err
}

func eachFile(dir string, do func(path string) error) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		return do(path)
	})
}

// freezeDisk returns a function that puts the node's data directory back as it
// is now. A directory that the test has removed or damaged is left alone.
func (c *Cluster) freezeDisk(n *Node) (restore func()) {
	dir := n.options.DataDir
	if dir == "" {
		return func() {}
	}
	s, err := takeSnapshot(dir)
	return func() {
		if err == nil {
			err = s.restore(dir)
		}
		if err != nil {
			c.t.Logf("testcluster: node %q may have written to its disk after it was killed: %v", n.Name(), err)
		}
	}
}
