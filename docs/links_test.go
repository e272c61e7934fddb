// Package docs tests the links of the manual, and of everything that refers to it.
package docs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	repository = os.DirFS("..")
	ownURL     = regexp.MustCompile(`^https://github\.com/murmurate/murmurate/(?:blob|tree)/main`)
	manualPath = regexp.MustCompile(`(?:docs|design)/[\w/-]+\.[a-z]+(?:#[\w-]+)?`)
)

// unchecked are templates, whose links are checked in the pages that they generate, and files that must not change.
var unchecked = []string{"bench/page.md", "config/testdata/page.md", "compat/testdata"}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// sourceFiles lists the files below dir, without installed and built ones.
func sourceFiles(t *testing.T, dir string) (names []string) {
	t.Helper()
	err := fs.WalkDir(repository, dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := entry.Name()[0] == '.' && !slices.Contains([]string{".", ".ci", ".github"}, name)
		built := slices.Contains([]string{"node_modules", "dist", "build", "vendor", "venv"}, entry.Name())
		skip := slices.Contains(unchecked, name)
		if entry.IsDir() && (hidden || built || skip) {
			return fs.SkipDir
		}
		if entry.Type().IsRegular() && !skip {
			names = append(names, name)
		}
		return nil
	})
	if err != nil || len(names) == 0 {
		t.Fatalf("%d files in %s: %v", len(names), dir, err)
	}
	return names
}

// follow returns an error if a link on the page from leads nowhere. It does not visit other sites.
func follow(files fs.FS, from, link string) error {
	target, anchor, _ := strings.Cut(ownURL.ReplaceAllString(link, ""), "#")
	switch {
	case link == "":
		return errors.New("a link has no target, or its label is not defined")
	case strings.Contains(target, ":"):
		return nil
	case target == "":
		target = from
	case path.IsAbs(target):
		target = path.Clean(target[1:])
	default:
		target = path.Join(path.Dir(from), target)
	}
	if _, err := fs.Stat(files, target); err != nil || anchor == "" {
		return err
	}
	page, err := fs.ReadFile(files, target)
	if err == nil && !slices.Contains(cachedAnchors(string(page)), anchor) {
		return fmt.Errorf("%s has no heading #%s", target, anchor)
	}
	return err
}

// anchorsByText keeps a page from being parsed again for every link to it.
var anchorsByText = make(map[string][]string)

func cachedAnchors(page string) []string {
	if _, parsed := anchorsByText[page]; !parsed {
		anchorsByText[page] = anchors(page)
	}
	return anchorsByText[page]
}

func TestFollow(t *testing.T) {
	files := fstest.MapFS{"a/one.md": {Data: []byte("# One")}, "b/two.md": {Data: []byte("# Two")}}
	const site = "https://github.com/murmurate/murmurate/blob/main/"
	for want, links := range map[bool][]string{
		true:  {"#one", "../b", "../b/two.md#two", "/b/two.md", site + "b/two.md#two", "https://example.com/#x"},
		false: {"", "#two", "two.md", "../b#two", "../b/two.md#Two", "../../b/two.md", site + "two.md"},
	} {
		for _, link := range links {
			if err := follow(files, "a/one.md", link); (err == nil) != want {
				t.Errorf("%q: got the error %v, want valid = %t", link, err, want)
			}
		}
	}
}

func TestLinks(t *testing.T) {
	for _, name := range sourceFiles(t, ".") {
		text := read(t, name)
		if strings.Contains(text, "\x00") { // a binary file
			continue
		}
		var targets []string
		if path.Ext(name) == ".md" {
			targets = links(text)
		}
		for _, mentioned := range manualPath.FindAllString(text, -1) {
			targets = append(targets, "/"+mentioned)
		}
		for _, target := range targets {
			if err := follow(repository, name, target); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestEveryPageIsInTheIndex(t *testing.T) {
	listed := append(links(read(t, "docs/README.md")), "README.md")
	for _, name := range sourceFiles(t, "docs") {
		if path.Ext(name) == ".md" && !slices.Contains(listed, strings.TrimPrefix(name, "docs/")) {
			t.Errorf("%s is not in the index", name)
		}
	}
}
