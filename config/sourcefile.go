package config

import "github.com/murmurate/murmurate/internal/configfile"

// sourceFile is the configuration file, or a file of policies_dir.
type sourceFile struct {
	file string
	data []byte
	tree configfile.Node
	// pruned reports that tree has lost its overrides. whole is then the complete tree, once it has been needed.
	pruned bool
	whole  *configfile.Node
}

// treeWithOverrides returns the complete tree, and parses the file again if necessary.
func (s *sourceFile) treeWithOverrides() *configfile.Node {
	if !s.pruned {
		return &s.tree
	}
	if s.whole == nil {
		tree, _ := configfile.Parse(s.file, s.data) // it has been parsed before
		s.whole = &tree
	}
	return s.whole
}

// pruneOverrides frees the trees of the overrides, which must have been decoded. The trees take as
// much memory as the policies that are compiled next, and only give the line of an error or a warning.
func (d *document) pruneOverrides() {
	for i := range d.config.Policies {
		path := indexed("policies", i)
		written, exact := d.find(path)
		if !exact {
			continue
		}
		if overrides := written.Get("overrides"); overrides != nil {
			overrides.Children = nil
			source, _ := d.place(path)
			source.pruned = true
		}
	}
}
