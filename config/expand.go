package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/config/syntax"
)

// placeholderPattern matches ${VAR} and ${VAR:-default}.
const placeholderPattern = `\$\{([A-Za-z_][A-Za-z0-9_]*)(:-[^}]*)?\}`

var placeholder = regexp.MustCompile(placeholderPattern)

// reference matches an escape, a placeholder, or the start of a malformed one.
var reference = regexp.MustCompile(`\$\$\{|` + placeholderPattern + `|\$\{`)

const notExpanded = "the ${...} placeholder is used as literal text; pass --expand-env to substitute environment variables"

// expander substitutes environment variables in the values of files. It works
// on parsed values, so a variable cannot change the structure of a file.
type expander struct {
	enabled bool
	vars    map[string]string
	used    map[string]bool      // the variables that files refer to
	values  map[string]expansion // the values with placeholders, by path
	hider   *strings.Replacer    // built by hide
}

// expansion describes a value with placeholders.
type expansion struct {
	of      *schema
	names   []string // the variables whose values it contains
	escaped bool     // it was written with $${
}

func newExpander(s Source) *expander {
	e := &expander{enabled: s.ExpandEnv, vars: make(map[string]string), used: make(map[string]bool), values: make(map[string]expansion)}
	for _, entry := range s.Env {
		name, value, _ := strings.Cut(entry, "=")
		e.vars[name] = value
	}
	return e
}

// expand returns the text of a scalar. ok is false after an error, and for a
// value that expands to nothing and so counts as omitted.
func (d *document) expand(n *syntax.Node, s *schema, path string) (value string, ok bool) {
	if !strings.Contains(n.Value, "${") {
		return n.Value, true
	}
	line := int(n.Line)
	x := expansion{of: s}
	if !d.env.enabled {
		d.env.values[path] = x
		d.reportUnexpanded(n, s, path)
		return n.Value, true
	}
	ok = true
	value = reference.ReplaceAllStringFunc(n.Value, func(ref string) string {
		replacement, err := d.env.resolve(ref, &x)
		if err != nil {
			d.fault(line, path, "%v", err)
			ok = false
		}
		return replacement
	})
	d.env.values[path] = x
	// Omitting these settings can turn protection off, which an empty variable
	// must not do by accident.
	protective := s.secret || strings.HasPrefix(path, "policies") || strings.Contains(path, ".tls.") || strings.HasPrefix(path, "http.jwt.")
	switch empty := slices.IndexFunc(x.names, func(name string) bool { return d.env.vars[name] == "" }); {
	case !ok || empty < 0:
	case value == "" && isCondition(s, path):
		d.fault(line, path, "environment variable %s is empty: set it, or remove the condition", x.names[empty])
	case value == "" && protective:
		d.fault(line, path, "environment variable %s is empty: set it, or write ${%[1]s:-} to make the setting optional", x.names[empty])
	case isCondition(s, path):
		// The rest of the value, such as ^ in ^${TOKEN}, may match far more than was meant.
		d.fault(line, path, "environment variable %s is empty: set it, or write ${%[1]s:-} if this part may be empty", x.names[empty])
	}
	return value, ok && value != ""
}

// reportUnexpanded reports a value that contains ${ although nothing is substituted.
func (d *document) reportUnexpanded(n *syntax.Node, s *schema, path string) {
	// A secret can contain anything, and has rules of its own. So can the text of a denial.
	mayBeLiteral := s.secret || strings.Contains(path, ".deny.") || !placeholder.MatchString(n.Value)
	if mayBeLiteral {
		d.warnings = append(d.warnings, d.at(int(n.Line), path, notExpanded))
		return
	}
	d.fault(int(n.Line), path, "has a ${...} placeholder: pass --expand-env to substitute environment variables, and then write $${ for a literal ${")
}

var errPlaceholder = errors.New("unsupported placeholder: write ${VAR} or ${VAR:-default}, without nesting, or $${ for a literal ${")

// resolve returns the replacement for a match of reference, and notes it in x.
func (e *expander) resolve(ref string, x *expansion) (string, error) {
	switch {
	case ref == "$${":
		x.escaped = true
		return "${", nil
	case ref == "${", strings.Contains(ref[1:], "${"):
		return "", errPlaceholder
	}
	name, fallback, optional := strings.Cut(ref[2:len(ref)-1], ":-")
	value, set := e.vars[name]
	if set && !e.used[name] {
		e.used[name] = true
		e.hider = nil
	}
	switch {
	case optional && value == "":
		return fallback, nil
	case !set && x.of.secret:
		return "", fmt.Errorf("environment variable %s is not set: set it to the secret", name)
	case !set:
		return "", fmt.Errorf("environment variable %s is not set: set it, or give a default with ${%[1]s:-default}", name)
	}
	x.names = append(x.names, name)
	return value, nil
}
