package testkit

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// DependOnRepository makes go test run the package again after a change to any file of the
// repository. A test must call it if another process builds or reads such files, because the test
// cache sees only what the test's own process opens. TestMain is too early for the cache to notice.
func DependOnRepository(t testing.TB) {
	t.Helper()
	if err := openRepository(); err != nil {
		t.Fatal(err)
	}
}

// openRepository opens each directory. For a directory, the cache records the name, size and
// modification time of every entry.
var openRepository = sync.OnceValue(func() error {
	root, err := moduleRoot()
	if err != nil {
		return err
	}
	return filepath.WalkDir(root, func(_ string, entry fs.DirEntry, err error) error {
		// A directory that cannot be read is no input of a build. It may be a node's data, or have just been removed.
		if err != nil {
			return fs.SkipDir
		}
		if entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "node_modules") {
			return fs.SkipDir
		}
		return nil
	})
})

// moduleRoot returns the nearest directory with a go.mod, from the working directory up.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("run the test in its package's directory: no go.mod is above this one")
		}
		dir = parent
	}
}
