package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Volume is a directory as Kubernetes mounts a ConfigMap or a Secret: each
// file leads through the link ..data to the version in force.
type Volume struct {
	t        *testing.T
	Dir      string
	versions int
	links    map[string]bool // the files' names
}

// Mount makes a volume of texts by the names of their files.
func Mount(t *testing.T, texts map[string]string) *Volume {
	t.Helper()
	v := &Volume{t: t, Dir: t.TempDir(), links: make(map[string]bool)}
	v.Swap(texts)
	return v
}

// File returns the path of a file in the volume.
func (v *Volume) File(name string) string { return filepath.Join(v.Dir, name) }

// Swap puts a new version in force in one step. The links of files that come
// or go follow, as they do in Kubernetes.
func (v *Volume) Swap(texts map[string]string) {
	v.t.Helper()
	v.versions++
	version := fmt.Sprintf("..version-%d", v.versions)
	testkit.Must(v.t, os.Mkdir(v.File(version), 0o700))
	for name, text := range texts {
		testkit.Must(v.t, os.WriteFile(filepath.Join(v.Dir, version, name), []byte(text), 0o600))
	}
	testkit.Must(v.t, os.Symlink(version, v.File("..data_tmp")))
	testkit.Must(v.t, os.Rename(v.File("..data_tmp"), v.File("..data")))
	for name := range texts {
		if !v.links[name] {
			testkit.Must(v.t, os.Symlink(filepath.Join("..data", name), v.File(name)))
			v.links[name] = true
		}
	}
	for name := range v.links {
		if _, stays := texts[name]; !stays {
			testkit.Must(v.t, os.Remove(v.File(name)))
			delete(v.links, name)
		}
	}
}
