package config

import (
	"reflect"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/config/syntax"
)

// A template whose variable is missing leaves a condition that is present but empty. Such a
// condition decodes like an omitted one, which matches everything, so only the decoder can
// tell the two apart.

// isCondition reports whether the setting s at path selects requests or keys.
func isCondition(s *schema, path string) bool {
	switch group, name, _ := strings.Cut(s.about, "."); group {
	case "Match", "Exemption", "RegexField":
		return s.kind != boolean
	case "Field": // also the type of a denial's headers
		return !strings.Contains(path, ".deny.")
	case "Override":
		return s.kind == text
	case "JWTIssuer":
		return name == "audience"
	case "Tiers":
		return name == "by"
	case "Policy":
		return name == "match"
	}
	return false
}

// checkEmpty reports n, which has been decoded into dst, if it is an empty condition. That is an error,
// unless the file shows that its author expects it.
func (d *document) checkEmpty(n *syntax.Node, s *schema, path string, dst reflect.Value) {
	empty := (s.kind == group && len(n.Children) == 0) || ((dst.Kind() == reflect.String || dst.Kind() == reflect.Slice) && dst.Len() == 0)
	if !empty || !isCondition(s, path) {
		return
	}
	expected := hasOptionalPlaceholder(n) || (s.about == "Policy.match" && n.Kind != syntax.Null)
	if !expected {
		if reported := d.unsound[path] || d.above[path]; !reported {
			d.fault(int(n.Line), path, "is empty: give it a value, or remove it")
		}
		return
	}

	effect := "it restricts nothing"
	switch list := listOf(path); {
	case list == "exempt":
		effect = "the exemption is ignored"
		d.ignore(path)
	case list == "overrides", s.about == "Tiers.by": // an error, unless other settings stand in
		effect = "it has no effect"
	case s.about == "JWTIssuer.audience":
		effect = "http.jwt.audience applies, or without that any audience"
	case s.about == "Policy.match":
		effect = "the policy applies to every request"
	case s.about == "Field.value":
		effect = "any value matches"
	}
	d.warnings = append(d.warnings, d.at(int(n.Line), path, "is empty, so "+effect+": give it a value, or remove it"))
}

// hasOptionalPlaceholder reports whether n or one of its elements has the form ${VAR:-}.
func hasOptionalPlaceholder(n *syntax.Node) bool {
	isOptional := func(n syntax.Node) bool { return strings.Contains(n.Value, ":-}") }
	return isOptional(*n) || slices.ContainsFunc(n.Children, isOptional)
}

// listOf returns the setting of a policy that path is in, such as "exempt" for
// policies[0].exempt[1].path.
func listOf(path string) string {
	_, within, _ := strings.Cut(path, ".")
	return within[:strings.IndexAny(within+".", ".[")]
}

// entryOf returns the path of the exemption that path is in, or path itself.
func entryOf(path string) string {
	if steps := strings.SplitN(path, ".", 3); len(steps) == 3 {
		return steps[0] + "." + steps[1]
	}
	return path
}

// ignore marks the exemption that path is in.
func (d *document) ignore(path string) { d.ignored[entryOf(path)] = true }

// dropIgnored removes the marked exemptions from c, so that neither a node nor
// a printed copy of the configuration has them. It runs after validation, whose paths are
// those of the file.
func (d *document) dropIgnored(c *Config) {
	if len(d.ignored) == 0 {
		return
	}
	for i := range c.Policies {
		p := &c.Policies[i]
		path := indexed("policies", i)
		p.Exempt = without(p.Exempt, path+".exempt", d.ignored)
	}
}

// without returns the elements of the list at path whose own paths are not in dropped.
func without[T any](list []T, path string, dropped map[string]bool) (kept []T) {
	for i, element := range list {
		if !dropped[indexed(path, i)] {
			kept = append(kept, element)
		}
	}
	return kept
}
