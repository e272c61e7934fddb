package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The images have the names that the guides use. Nothing is pulled: each is loaded into the node.
const (
	productImage = "registry.example.com/murmurate"
	serviceImage = "registry.example.com/api:1"
	busyboxImage = "registry.example.com/busybox:1"

	// previousTag is the tag of the last release's image.
	previousTag = "previous"
)

// product is a version of Murmurate, with its chart and its guides.
type product struct {
	source string // the absolute path of its files
	commit string // empty for the working tree
	tag    string // of its image
}

func findProduct(t *testing.T, commit string) product {
	t.Helper()
	source := testkit.Value(filepath.Abs("../.."))
	if commit != "" {
		source = harness.Checkout(t, commit)
	}
	version := strings.TrimSpace(harness.ReadFile(t, filepath.Join(source, "VERSION")))
	return product{source: source, commit: commit, tag: version}
}

// imageBuilder writes images as archives. It keeps its layers apart from the host's.
type imageBuilder struct {
	t        *testing.T
	archives string // a folder
}

func newImageBuilder(t *testing.T) imageBuilder {
	t.Helper()
	store := t.TempDir()
	config := filepath.Join(store, "storage.conf")
	harness.WriteFile(t, config, fmt.Sprintf("[storage]\ndriver = 'vfs'\ngraphroot = '%[1]s/graph'\nrunroot = '%[1]s/run'\n", store))
	t.Setenv("CONTAINERS_STORAGE_CONF", config)
	t.Setenv("BUILDAH_ISOLATION", "chroot")
	t.Setenv("CGO_ENABLED", "0") // the images have no C library
	return imageBuilder{t: t, archives: t.TempDir()}
}

// addProduct builds the image with that version's own script.
func (b imageBuilder) addProduct(p product) {
	b.t.Helper()
	var binary string
	if p.commit == "" {
		binary = harness.Program(b.t)
	} else {
		binary = harness.BuildCommit(b.t, p.commit)
	}
	name := productImage + ":" + p.tag
	harness.Run(b.t, "", filepath.Join(p.source, "deploy/image/build"), "--engine", "buildah", "--binary", binary, "--tag", name)
	b.export(name)
}

// addProgram builds an image that holds one static program, and runs it with these arguments.
func (b imageBuilder) addProgram(name, program string, args ...string) {
	b.t.Helper()
	context := b.t.TempDir()
	file := filepath.Base(program)
	testkit.Must(b.t, os.WriteFile(filepath.Join(context, file), testkit.Value(os.ReadFile(program)), 0o755))
	command := toJSON(append([]string{"/" + file}, args...))
	harness.WriteFile(b.t, filepath.Join(context, "Dockerfile"), fmt.Sprintf("FROM scratch\nCOPY %s /\nENTRYPOINT %s\n", file, command))
	harness.Run(b.t, "", "buildah", "build", "--tag", name, context)
	b.export(name)
}

func (b imageBuilder) export(name string) {
	b.t.Helper()
	archive := filepath.Join(b.archives, strings.ReplaceAll(filepath.Base(name), ":", "-"))
	harness.Run(b.t, "", "buildah", "push", name, "docker-archive:"+archive+":"+name)
}
