package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/murmurate/murmurate/config/syntax"
)

const policiesDirPath = "policies_dir"

// policiesDir returns the effective policies_dir, or "". A relative path starts from the
// directory of the configuration file.
func (d *document) policiesDir(set []assignment) string {
	dir := d.config.PoliciesDir
	for _, a := range set {
		if a.path == policiesDirPath {
			dir, _ = a.value.(string)
		}
	}
	// On Windows, a path from the root of the current drive does not count as absolute.
	fromRoot := filepath.IsAbs(dir) || strings.HasPrefix(filepath.ToSlash(dir), "/")
	if dir == "" || fromRoot {
		return dir
	}
	return filepath.Join(filepath.Dir(d.file), dir)
}

// readPoliciesDir appends the policies in the files of dir. It returns an error only if
// dir cannot be listed.
func (d *document) readPoliciesDir(dir string, f *files) error {
	names, err := f.list(dir)
	if err != nil {
		return fmt.Errorf("the directory %s %w; it must exist, even if it is empty", dir, err)
	}
	for _, name := range names {
		file := filepath.Join(dir, name)
		if d.hasStopped {
			f.note(file) // a change of any file must cause the next reload
			continue
		}
		data, err := f.read(file)
		d.readPolicy(file, data, err)
	}
	return nil
}

// readPolicy adds the policy in a file; err is the error from reading the file.
// An invalid policy still takes an index, so that each file has its own path.
func (d *document) readPolicy(file string, data []byte, err error) {
	s := root.fields["policies"].elem
	tree, syntaxErrors := syntax.ParseWithin(d.room, file, data)
	nested := tree.Get("policies") != nil
	if strings.EqualFold(filepath.Ext(file), ".toml") && len(tree.Children) > 0 && !nested && !hasSetting(&tree, s) {
		// Other tools may keep their TOML files in the same directory.
		d.warnings = append(d.warnings, Fault{File: file, Detail: "ignored: the file has no policy settings, such as name and limits"})
		return
	}
	path := indexed("policies", len(d.config.Policies))
	line := int(tree.Line)
	d.roots[path] = &sourceFile{file: file, data: data, tree: tree}
	var p Policy
	switch {
	case errors.As(err, new(tooLargeError)):
		d.stop(0, path, err.Error())
	case err != nil:
		d.fault(0, path, "%v", err)
	case syntaxErrors != nil && syntaxErrors.TooLarge:
		d.stop(syntaxErrors.Line, path, syntaxErrors.Detail)
	case syntaxErrors != nil:
		d.fault(syntaxErrors.Line, path, "%s", syntaxErrors.Detail)
	case tree.Kind == syntax.Null:
		d.fault(0, path, "is empty: put a policy there, or remove the file")
	case tree.Kind == syntax.List:
		d.fault(line, path, "is a list, but a file in policies_dir is one policy: put each into a file of its own")
	case nested:
		d.fault(line, path, "a file in policies_dir is one policy: write its settings (name: ...) without policies: around them")
	default:
		d.decode(&tree, s, path, reflect.ValueOf(&p).Elem())
		d.settle()
	}
	isFull := len(d.config.Policies) == cap(d.config.Policies)
	if !isFull || d.hasRoom(&tree, path, 2*int64(len(d.config.Policies))*int64(reflect.TypeOf(p).Size())) {
		d.config.Policies = append(d.config.Policies, p)
	}
}
