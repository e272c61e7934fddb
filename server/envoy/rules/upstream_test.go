package rules

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const upstreamFiles = "../../../../shared/data/envoy"

func loadUpstream(t *testing.T, o Options, names ...string) error {
	t.Helper()
	dir := t.TempDir()
	for i, name := range names {
		data, err := os.ReadFile(filepath.Join(upstreamFiles, name))
		if err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, string(rune('a'+i))+".yaml"), string(data))
	}
	_, err := NewWatch(dir).Load(o)
	return err
}

func TestUpstreamFilesFollowTheirIndex(t *testing.T) {
	index, err := os.ReadFile(filepath.Join(upstreamFiles, "INDEX.md"))
	if err != nil {
		t.Skip("upstream's files are not available:", err)
	}
	phrases := make(map[string]string)
	for line := range strings.Lines(string(index)) {
		cells := strings.Split(line, "|")
		if len(cells) != 6 || !strings.HasSuffix(cells[1], ".yaml ") {
			continue
		}
		name := strings.TrimSpace(cells[1])
		verdict := strings.TrimSpace(cells[3])
		_, phrase, _ := strings.Cut(cells[4], "`")
		phrases[name], _, _ = strings.Cut(phrase, "`")
		phrases[name] = strings.Replace(phrases[name], "key1_value1", "key1_"+hidden, 1) // the name suggests a credential
		t.Run(name, func(t *testing.T) {
			err := loadUpstream(t, Options{}, name)
			if verdict == "refuses" {
				wantError(t, err, "a.yaml:", phrases[name])
			} else if err != nil {
				t.Error(err)
			}
		})
	}
	if files, _ := filepath.Glob(upstreamFiles + "/*/*.yaml"); len(files) == 0 || len(files) != len(phrases) {
		t.Errorf("the index has %d of %d files", len(phrases), len(files))
	}

	const duplicate, first, second = "config/duplicate_domain.yaml", "config/merge_domain_key1.yaml", "config/merge_domain_key2.yaml"
	merge := Options{MergeDomains: true}
	wantError(t, loadUpstream(t, Options{}, "config/basic_config.yaml", duplicate), phrases[duplicate])
	wantError(t, loadUpstream(t, Options{}, first, second), "duplicate domain")
	wantError(t, loadUpstream(t, merge, first, first), phrases[first])
	if err := loadUpstream(t, merge, first, second); err != nil {
		t.Error(err)
	}
}
