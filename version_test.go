package murmurate

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

//go:generate go test -run ^TestVersionCopies$ . -update

var update = flag.Bool("update", false, "copy VERSION to the files that repeat it")

// releaseNumber matches the versions that Go, npm, Python and Helm all accept and order alike.
var releaseNumber = regexp.MustCompile(`^(0|[1-9]\d*)(\.(0|[1-9]\d*)){2}(-(alpha|beta|rc)\.[1-9]\d*)?$`)

// versionCopies lists the files that repeat VERSION, each with a pattern for the text before the copy.
var versionCopies = []struct{ files, before string }{
	{".goreleaser.yaml", `version_template: "`},
	{"contrib/npm/package*.json", `"name": "murmurate",\s+"version": "`},
	{"contrib/python/pyproject.toml", `^version = "`},
	{"deploy/helm/murmurate/Chart.yaml", `^version: `},
	{"deploy/helm/murmurate/Chart.yaml", `^appVersion: "`},
	{"docs/guides/fleet.md", `example\.com/murmurate:`},
	{"docs/guides/kubernetes.md", `example\.com/murmurate(:|, tag: | --set image\.tag=)`},
	{"httpapi/openapi.json", `"title": "Murmurate",\s+"version": "`},
}

func TestVersionCopies(t *testing.T) {
	release := strings.TrimSpace(versionFile)
	if !releaseNumber.MatchString(release) {
		t.Fatalf("VERSION has %q; write a version such as 1.2.0 or 1.2.0-rc.1", release)
	}
	for _, c := range versionCopies {
		files := testkit.Value(filepath.Glob(c.files))
		if len(files) == 0 {
			t.Errorf("no file matches %s; correct versionCopies", c.files)
		}
		pattern := regexp.MustCompile(`(?m)(` + c.before + `)\d+(\.\d+)*(-[a-z]+\.\d+)?`)
		for _, file := range files {
			text := string(testkit.Value(os.ReadFile(file)))
			if !pattern.MatchString(text) {
				t.Errorf("%s has no version after %s; correct versionCopies", file, c.before)
			}
			want := pattern.ReplaceAllString(text, "${1}"+release)
			if *update {
				testkit.Must(t, os.WriteFile(file, []byte(want), 0o644))
			} else if text != want {
				t.Errorf("%s has a version other than %s; run `go generate .`", file, release)
			}
		}
	}
}

func TestVersionIsNewestInChangelog(t *testing.T) {
	// A prerelease shares the section of its release, and the heading of 1.2.0 is "1.2".
	release, _, _ := strings.Cut(strings.TrimSpace(versionFile), "-")
	want := "## " + strings.TrimSuffix(release, ".0")

	changelog := string(testkit.Value(os.ReadFile("CHANGELOG.md")))
	got := regexp.MustCompile(`(?m)^## \d\S*`).FindString(changelog)
	if got != want {
		t.Errorf("the newest release in CHANGELOG.md is %q, but VERSION calls for %q", got, want)
	}
}

func TestVersionOfBuilds(t *testing.T) {
	program := func(version string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Path: modulePath, Version: version}}
	}
	library := func(replacement *debug.Module) *debug.BuildInfo {
		return &debug.BuildInfo{
			Main: debug.Module{Path: "example.com/app", Version: "v9.0.0"},
			Deps: []*debug.Module{{Path: modulePath, Version: "v1.2.0", Replace: replacement}},
		}
	}
	for _, c := range []struct {
		name string
		info *debug.BuildInfo
		want string
	}{
		{"no information", &debug.BuildInfo{}, "v1.2.0+devel"},
		{"source archive", program("(devel)"), "v1.2.0+devel"},
		{"tag", program("v1.2.0"), "v1.2.0"},
		{"after a tag", program("v1.2.1-0.20260102030405-0123456789ab"), "v1.2.1-0.20260102030405-0123456789ab"},
		{"no tags", program("v0.0.0-20260102030405-0123456789ab"), "v1.2.0+devel.0123456789ab"},
		{"changed files", program("v0.0.0-20260102030405-0123456789ab+dirty"), "v1.2.0+devel.0123456789ab.dirty"},
		{"library", library(nil), "v1.2.0"},
		{"library in a directory", library(&debug.Module{Path: "../murmurate", Version: "(devel)"}), "v1.2.0+devel"},
	} {
		got := buildVersion(c.info, "1.2.0")
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
