package kubernetes

import (
	"path/filepath"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// These pages are in docs.
const (
	chartGuide   = "guides/kubernetes.md"
	fleetGuide   = "guides/fleet.md"
	envoyGuide   = "guides/migrating.md"
	upgradeGuide = "upgrading.md"
)

var codeBlock = regexp.MustCompile("(?ms)^( *)```\\w+\n(.*?)^ *```$")

// block returns the first code block of a page that contains all the texts.
func (r *row) block(page string, texts ...string) string {
	r.t.Helper()
	markdown := harness.ReadFile(r.t, filepath.Join(r.current.source, "docs", page))
	for _, match := range codeBlock.FindAllStringSubmatch(markdown, -1) {
		indent, code := match[1], match[2]
		code = strings.ReplaceAll("\n"+code, "\n"+indent, "\n")[1:]
		if containsAll(code, texts...) {
			return code
		}
	}
	r.t.Fatalf("docs/%s has no code block with %q", page, texts)
	return ""
}

// commands is block for shell commands. As the guides tell their readers, it names the row's kind of workload.
func (r *row) commands(page string, texts ...string) string {
	r.t.Helper()
	return strings.NewReplacer("deployment/murmurate", r.workload(), "statefulset/murmurate", r.workload()).Replace(r.block(page, texts...))
}

func containsAll(text string, parts ...string) bool {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return false
		}
	}
	return true
}

// object is a YAML mapping, such as a manifest or Helm's values.
type object = map[string]any

// merge combines YAML mappings as Helm combines values files: a later one overrides an earlier one, key by key.
func (r *row) merge(documents ...string) object {
	r.t.Helper()
	merged := object{}
	for _, document := range documents {
		var next object
		testkit.Must(r.t, yaml.Unmarshal([]byte(document), &next))
		mergeInto(merged, next)
	}
	return merged
}

func mergeInto(base, over object) {
	for key, value := range over {
		inner, baseIsMapping := base[key].(object)
		next, overIsMapping := value.(object)
		if baseIsMapping && overIsMapping {
			mergeInto(inner, next)
		} else {
			base[key] = value
		}
	}
}

func toYAML(value any) string { return string(testkit.Value(yaml.Marshal(value))) }
