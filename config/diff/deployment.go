package diff

import (
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Deployment is what the counts of a node's configuration depend on. Nodes store its JSON, and send it
// to each other. It has no secret, and no hash of one.
type Deployment struct {
	// Counters are the durable ones.
	Counters []Counter `json:"counters,omitempty"`
	// InMemory has the id of each other counter.
	InMemory []uint64 `json:"in_memory,omitempty"`
	// Settings are those that can certainly change the values of keys. They are nil if the node has
	// no such settings, as in a Go program, or if they are unknown.
	Settings []Setting `json:"settings,omitempty"`
	// History has the deployments before this one.
	History History `json:"history,omitempty"`
	// Unchecked is set until the node has compared the deployment with those of the other members.
	Unchecked bool `json:"unchecked,omitempty"`
}

// id identifies the counter among those of all policies.
func (c *Counter) id() uint64 { return xxhash.Sum64String(c.Policy) ^ c.Tag }

// ids returns those of all counters of d.
func (d *Deployment) ids() map[uint64]bool {
	ids := make(map[uint64]bool)
	for i := range d.Counters {
		ids[d.Counters[i].id()] = true
	}
	for _, id := range d.InMemory {
		ids[id] = true
	}
	return ids
}

// Policies returns the names of the policies that have durable counters.
func (d *Deployment) Policies() []string { return slices.Sorted(maps.Keys(byPolicy(d.Counters))) }

// Only returns d with the durable counters of the given policies. Of the others, it keeps the ids.
func (d *Deployment) Only(policies []string) *Deployment {
	part := *d
	part.Counters = nil
	part.InMemory = slices.Clone(d.InMemory)
	for _, c := range d.Counters {
		if slices.Contains(policies, c.Policy) {
			part.Counters = append(part.Counters, c)
		} else {
			part.InMemory = append(part.InMemory, c.id())
		}
	}
	return &part
}

// SameAs reports whether every key has the same durable counters in d and in other.
func (d *Deployment) SameAs(other *Deployment) bool {
	keeps := func(from, to *Deployment) bool {
		next := Proposal{counters: to.Counters, settings: to.Settings}
		return len(next.certainLosses(from)) == 0
	}
	return keeps(d, other) && keeps(other, d)
}

// Proposal is a configuration that a node is asked to run.
type Proposal struct {
	counters []Counter
	// settings take effect at once, and restartSettings at the next start.
	settings, restartSettings []Setting
}

// Propose returns the proposal to run with the given counters and settings. A reload leaves some
// settings for the next start, so it gives those as well. Both lists are nil for a Go program.
func Propose(counters []Counter, settings, afterRestart []Setting) Proposal {
	return Proposal{counters: counters, settings: keySettings(settings), restartSettings: keySettings(afterRestart)}
}

// Proposal returns the proposal that a node with the given settings reloads o.
func (o *Outline) Proposal(running []Setting) Proposal {
	return Propose(o.Counters, Reloaded(running, o.Settings), effective(running, o.Settings))
}

// keySettings returns the part of settings that a Deployment has.
func keySettings(settings []Setting) (kept []Setting) {
	for _, s := range settings {
		switch s.Path {
		case ipv4PrefixPath, ipv6PrefixPath, issuerPath:
			kept = append(kept, Setting{Path: s.Path, Value: s.Value})
		case issuersPath: // its own Value is a hash of secrets
			var issuers []Issuer
			for _, i := range s.Issuers {
				issuers = append(issuers, Issuer{Name: i.Name, Qualifies: i.Qualifies})
			}
			kept = append(kept, Setting{Path: s.Path, Value: Hash(issuers), Issuers: issuers})
		}
	}
	return kept
}

// Deployment returns what a node has once it runs p.
func (p *Proposal) Deployment() *Deployment {
	d := &Deployment{Settings: p.settings}
	for _, c := range p.counters {
		if c.Durable {
			c.StartOver = ""
			d.Counters = append(d.Counters, c)
		} else {
			d.InMemory = append(d.InMemory, c.id())
		}
	}
	return d
}

// DiffersFrom reports whether p has a counter that d lacks, or other durable counters than d.
func (p *Proposal) DiffersFrom(d *Deployment) bool {
	had := d.ids()
	isNew := func(c Counter) bool { return !had[c.id()] }
	return slices.ContainsFunc(p.counters, isNew) || !d.SameAs(p.Deployment())
}

// Losses returns those that p causes at once among the counters of d.
func (p *Proposal) Losses(d *Deployment) []Loss {
	var e settingsEdit
	if d.Settings != nil && p.settings != nil {
		e = settingsEdit{d.Settings, p.settings}
	}
	return lost(e, d.Counters, p.counters)
}

// Respelled is the function of that name, for the counters of d and p.
func (p *Proposal) Respelled(d *Deployment) []Warning { return Respelled(d.Counters, p.counters) }

func (p *Proposal) certainLosses(d *Deployment) []Loss {
	return slices.DeleteFunc(p.Losses(d), func(l Loss) bool { return l.Possible })
}

// startOver returns the value of start_over that allows a change to the given counters of one policy.
//
// It is a hash of all that decides which counter a request gets, as it is after the change. Any later
// edit that gives a key a new counter changes the hash, so a value that is left in a file does not allow
// it. The hash leaves out what came before, so one value serves all nodes, whatever each has last run.
// Users have these values in their files, so a later release must compute the same.
func (p *Proposal) startOver(counters policyCounters) string {
	first := &counters[0]
	parts := []string{fmt.Sprintf("%q %q", withLengths(first.Key, lengthsIn(p.restartSettings)), first.TierBy)}
	for _, c := range counters {
		parts = append(parts, fmt.Sprintf("%x %q", c.Tag, slices.Sorted(maps.Keys(c.Counts))))
	}
	if reads(isSubject, first.Key...) {
		for name, issuer := range issuersIn(p.restartSettings) {
			parts = append(parts, fmt.Sprintf("%q %t", name, issuer.Qualifies))
		}
	}
	slices.Sort(parts)

	// The name in front tells a reader which policy is meant, and keeps YAML from reading a number.
	return first.Policy + "-" + Hash(parts)[:8]
}
