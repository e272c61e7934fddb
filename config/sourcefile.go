package config

import (
	"github.com/murmurate/murmurate/config/syntax"
	"github.com/murmurate/murmurate/internal/resources"
)

// sourceFile is the configuration file, or a file of policies_dir.
type sourceFile struct {
	file string
	data []byte
	tree syntax.Node
	// pruned reports that tree has lost its overrides. whole is then the complete tree, once it has been needed.
	pruned bool
	whole  *syntax.Node
}

// treeWithOverrides returns the complete tree, and parses the file again if necessary. If there is
// no room for that, it returns the pruned tree, so an error has the line of the list instead of its own.
func (s *sourceFile) treeWithOverrides(room *resources.Room) *syntax.Node {
	if !s.pruned {
		return &s.tree
	}
	if s.whole == nil {
		s.whole = &s.tree
		if tree, err := syntax.ParseWithin(room, s.file, s.data); err == nil {
			s.whole = &tree
		}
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
