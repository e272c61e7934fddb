package rules

import (
	"maps"
	"slices"
)

// Set is the rules of all domains. It is immutable and safe for concurrent use.
type Set struct {
	domains  map[string]*Domain
	warnings []Problem
}

// Domain returns the domain with the given name, or nil.
func (s *Set) Domain(name string) *Domain { return s.domains[name] }

// Domains returns all domains, sorted by name.
func (s *Set) Domains() []*Domain {
	domains := make([]*Domain, 0, len(s.domains))
	for _, name := range slices.Sorted(maps.Keys(s.domains)) {
		domains = append(domains, s.domains[name])
	}
	return domains
}

// Empty reports whether s has no domain.
func (s *Set) Empty() bool { return len(s.domains) == 0 }

// Len returns the number of rules in all domains.
func (s *Set) Len() int {
	n := 0
	for _, d := range s.domains {
		n += len(d.rules)
	}
	return n
}

// Warnings lists what was accepted but is probably a mistake, such as an ignored field.
func (s *Set) Warnings() []Problem { return s.warnings }

// Domain is the rules of one domain.
type Domain struct {
	name, label string
	source      string // of the first config
	root        node
	rules       []*Rule
}

// Name returns the name as configured.
func (d *Domain) Name() string { return d.name }

// Label returns the name for use in metrics: printable, and at most [MaxLabel] bytes long.
func (d *Domain) Label() string { return d.label }

// Rules returns the rules in the order of the configuration. The slice must not be modified.
func (d *Domain) Rules() []*Rule { return d.rules }

// OverrideGroup returns the limiter.Charge.Group of the limits that come with the domain's requests.
func (d *Domain) OverrideGroup() uint32 { return d.root.group }
