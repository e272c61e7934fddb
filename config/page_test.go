package config

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// pageTemplate is docs/reference/configuration.md without the tables of settings.
//
//go:embed testdata/page.md
var pageTemplate string

// furtherReading links a group of settings to the pages that explain it.
var furtherReading = map[string]string{
	"node":        "[The data directory](failures.md#the-data-directory)",
	"http":        "[Security](security.md), [Rate limit headers](http.md#rate-limit-headers) and [The client's address](policies.md#the-clients-address)",
	"http.tls":    "[Reloading certificates](policies.md#certificates)",
	"http.jwt":    "[Tokens](policies.md#tokens)",
	"cluster":     "[Set up a cluster](../start/production.md#set-up-a-cluster), [Failures](failures.md) and [The cluster's secret](security.md#the-clusters-secret)",
	"cluster.tls": "[Reloading certificates](policies.md#certificates)",
	"redis":       "[The Redis protocol](redis.md)",
	"grpc":        "[Envoy's rate limit service](envoy.md)",
	"grpc.xds":    "[xDS](envoy.md#xds)",
	"limiter":     "[Memory](failures.md#memory)",
	"tracing":     "[Tracing](monitoring.md#tracing)",
	"top":         "[Top keys](monitoring.md#top-keys)",
	"webhook":     "[Webhooks](billing.md#webhooks)",
}

func TestGeneratedSettingsPage(t *testing.T) {
	t.Parallel()
	var tables strings.Builder
	values := defaults()
	group := ""
	// A nested group must not split the table of its parent.
	all := settings()
	first := func(s setting) int {
		return slices.IndexFunc(all, func(other setting) bool { return parent(other.path) == parent(s.path) })
	}
	for _, s := range slices.SortedStableFunc(slices.Values(all), func(a, b setting) int { return first(a) - first(b) }) {
		if within := parent(s.path); within != group {
			group = within
			tables.WriteString(tableHead(group))
		}
		value, err := json.Marshal(values[s.path])
		if err != nil {
			t.Fatal(err)
		}
		changes := "restart"
		told := fields[s.about]
		if reloadable(s.path) {
			changes = "live"
		}
		names := "`" + s.path + "`<br>`" + s.variable() + "`"
		if flag := flagNames[s.path]; flag != "" {
			names += "<br>`" + flag + "`"
		}
		fmt.Fprintf(&tables, "| %s | %s | %s | `%s` | %s |\n", names, told.text, typeOf(s.schema, &told), value, changes)
	}
	generated(t, "../docs/reference/configuration.md", []byte(strings.Replace(pageTemplate, "<!-- settings -->\n", tables.String(), 1)))
}

// tableHead introduces the settings of a group, or those at the top level.
func tableHead(group string) string {
	head := "\n### " + cmp.Or(group, "Top level") + "\n\n"
	if group != "" {
		head += fields[groupAt(group).about].text
		if pages := furtherReading[group]; pages != "" {
			head += " See " + pages + "."
		}
		head += "\n\n"
	}
	return head + "| Setting, variable and flag | Description | Type | Default | Changes |\n|---|---|---|---|---|\n"
}

// groupAt is the group at a dotted path.
func groupAt(path string) *schema {
	at := root
	for name := range strings.SplitSeq(path, ".") {
		at = at.fields[name]
	}
	return at
}

// typeOf says in a few words what a setting holds.
func typeOf(s *schema, told *about) string {
	switch {
	case s.kind == list && s.secret:
		return "list of secrets"
	case s.kind == list && told.choices != nil:
		return "list of " + strings.Join(told.choices, ", ")
	case s.kind == list:
		return "list"
	case s.secret:
		return "secret"
	case told.choices != nil && told.pattern == "":
		return strings.Join(told.choices, ", ")
	case s.kind == number:
		return fmt.Sprintf("number, %d to %d", told.min, told.max)
	case s.kind == ratio:
		return "number, 0 to 1"
	case s.kind == boolean:
		return "true or false"
	case s.kind == duration:
		return "duration"
	}
	return "text"
}
