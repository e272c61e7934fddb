package rules

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func names(set *Set) string {
	var list []string
	for _, d := range set.Domains() {
		list = append(list, d.Name())
	}
	return strings.Join(list, " ")
}

func link(t *testing.T, target, path string) {
	t.Helper()
	testkit.SkipOnWindows(t, "a rename over a link to a directory")
	testkit.Symlink(t, target, path+".new")
	testkit.Must(t, os.Rename(path+".new", path))
}

func wantDomains(t *testing.T, w *Watch, want string) *Set {
	t.Helper()
	set, err := w.Load(Options{})
	testkit.Must(t, err)
	if names(set) != want {
		t.Fatalf("loaded %q, want %q", names(set), want)
	}
	wantQuiet(t, w)
	return set
}

func wantQuiet(t *testing.T, w *Watch) {
	t.Helper()
	for range 3 {
		if w.Changed() {
			t.Fatal("reported a change")
		}
	}
}

func wantChange(t *testing.T, w *Watch) {
	t.Helper()
	if first, second := w.Changed(), w.Changed(); first || !second {
		t.Fatalf("Changed returned %t and %t, want false and true", first, second)
	}
}

func TestWhichFilesAreRead(t *testing.T) {
	dir := t.TempDir()
	for name, domain := range map[string]string{"a.yaml": "a", "b": "b", "team/c.YML": "c"} {
		write(t, filepath.Join(dir, name), "domain: "+domain)
	}
	w := NewWatch(dir)
	wantDomains(t, w, "a b c")
	for _, name := range []string{".a.yaml.swp", ".git/config", "lost+found/1", "a.yaml~", "#a.yaml#", "a.yaml.BAK", "a.yaml.tmp"} {
		write(t, filepath.Join(dir, name), "\x00")
	}
	link(t, ".", filepath.Join(dir, "loop"))
	wantQuiet(t, w)
	if warnings := wantDomains(t, w, "a b c").Warnings(); len(warnings) != 5 {
		t.Errorf("want a warning for each visible entry that is skipped, got %v", warnings)
	}
}

func TestErrorsOfAllFilesAreReported(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "README.md"), "Our limits.")
	write(t, filepath.Join(dir, "a.yaml"), "domain: a")
	write(t, filepath.Join(dir, "b.yaml"), "\ndomain: a")
	write(t, filepath.Join(dir, "c.yaml"), withLimit("unit: eon"))
	_, err := NewWatch(dir).Load(Options{})
	wantError(t, err, "README.md:1:", "if this is not a rule file", "b.yaml:2: duplicate domain 'a'", "a.yaml has it too", "c.yaml:3: invalid rate limit unit")
}

func TestUnreadableEntries(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "big.yaml"), "")
	testkit.Must(t, os.Truncate(filepath.Join(dir, "big.yaml"), maxFile+1))
	link(t, "missing", filepath.Join(dir, "dangling.yaml"))
	link(t, os.DevNull, filepath.Join(dir, "device.yaml"))
	_, err := NewWatch(dir).Load(Options{})
	wantError(t, err, "big.yaml: cannot be read: larger than 64 MiB", "dangling.yaml: cannot be read", "device.yaml: cannot be read: not a regular file")
	_, err = NewWatch(filepath.Join(dir, "big.yaml")).Load(Options{})
	wantError(t, err, "big.yaml: cannot be read")
}

func TestMergedDomainsKeepTheOrderOfFiles(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "2.yaml"), withDescriptor("key: k, value: 'ab*', rate_limit: {unit: day}"))
	write(t, filepath.Join(dir, "1.yaml"), withDescriptor("key: k, value: 'a*', rate_limit: {unit: day}"))
	set, err := NewWatch(dir).Load(Options{MergeDomains: true})
	testkit.Must(t, err)
	if rule, _ := Match(set.Domain("d"), entries("k=abc"), nil); set.Len() != 2 || rule.Label != "k_a*" {
		t.Errorf("%d rules, and the match is %s", set.Len(), rule.Label)
	}
	write(t, filepath.Join(dir, "3.yaml"), withDescriptor("key: k, value: 'a*'"))
	_, err = NewWatch(dir).Load(Options{MergeDomains: true})
	wantError(t, err, "3.yaml:3: duplicate descriptor composite key 'd.k_a*'")
}

func TestConfigMapSwap(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "..v1/a.yaml"), "domain: one")
	link(t, "..v1", filepath.Join(dir, "..data"))
	link(t, "..data/a.yaml", filepath.Join(dir, "a.yaml"))
	w := NewWatch(dir)
	wantDomains(t, w, "one")
	write(t, filepath.Join(dir, "..v2/a.yaml"), "domain: two")
	wantQuiet(t, w)
	link(t, "..v2", filepath.Join(dir, "..data"))
	wantChange(t, w)
	wantDomains(t, w, "two")
}

func TestRootLinkSwap(t *testing.T) {
	root := t.TempDir()
	write(t, filepath.Join(root, "v1/a.yaml"), "domain: one")
	write(t, filepath.Join(root, "v2/a.yaml"), "domain: two")
	current := filepath.Join(root, "current")
	link(t, "v1", current)
	w := NewWatch(current)
	wantDomains(t, w, "one")
	link(t, "v2", current)
	wantChange(t, w)
	wantDomains(t, w, "two")
}

func TestUpdatesInProgress(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "rules")
	file := filepath.Join(dir, "a.yaml")
	testkit.Must(t, os.Mkdir(dir, 0o750))
	w := NewWatch(dir)
	if set := wantDomains(t, w, ""); !set.Empty() || len(set.Warnings()) != 1 {
		t.Errorf("an empty directory gives the warnings %v", set.Warnings())
	}
	for _, part := range []string{"", "domain: o"} {
		write(t, file, part)
		if w.Changed() {
			t.Fatalf("reported the half-written %q", part)
		}
	}
	write(t, file, "domain: one")
	wantChange(t, w)
	wantDomains(t, w, "one")

	testkit.Must(t, os.Rename(dir, dir+".old"))
	if w.Changed() {
		t.Fatal("reported a directory that was missing at one look")
	}
	testkit.Must(t, os.Rename(dir+".old", dir))
	wantQuiet(t, w)

	for _, step := range []struct {
		change func()
		want   string
	}{
		{func() { write(t, file, "domain: [") }, "a.yaml:"},
		{func() { testkit.Must(t, os.Remove(file)) }, "has no rule files any more"},
		{func() { testkit.Must(t, os.Remove(dir)) }, "rules: cannot be read"},
	} {
		step.change()
		wantChange(t, w)
		_, err := w.Load(Options{})
		wantError(t, err, step.want)
		wantQuiet(t, w) // an error is reported once
	}
	write(t, file, "domain: one")
	wantChange(t, w)
	wantDomains(t, w, "one")
}
