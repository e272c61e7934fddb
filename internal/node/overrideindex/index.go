package overrideindex

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/cluster/overrides"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Index has the overrides that were set at run time ready for the
// policies in force. It follows overrides.Overrides change by change.
type Index struct {
	identity cluster.Identity
	log      *slog.Logger
	inForce  atomic.Pointer[overruled] // nil while there are none
	// salts has an element for each policy that was reset. It is nil until the first reset.
	salts atomic.Pointer[map[string]uint64]

	mu  sync.Mutex
	set *policy.Set
	// all are those that the node holds, whether their policy is there or not,
	// by the subject that they are kept by.
	all map[limiter.Subject]*Entry
	// names are those that are for one name of a key, in order of precedence.
	names map[overrideName][]*Entry
	// resets are the reset records, by subject.
	resets map[limiter.Subject]*Entry
}

// overrideName is one of the names of a key: it is kept by one subject, and
// where it can be spelled otherwise has others.
type overrideName struct {
	policy  string
	subject limiter.Subject
}

// New returns an empty Index. Call Compile before Follow.
func New(identity cluster.Identity, log *slog.Logger) *Index {
	return &Index{identity: identity, log: log, resets: make(map[limiter.Subject]*Entry)}
}

// Follow takes over what said has for the subjects now.
func (b *Index) Follow(said *overrides.Overrides, subjects []limiter.Subject) {
	b.mu.Lock()
	defer b.mu.Unlock()
	table := b.inForce.Load()
	for _, s := range subjects {
		if old := b.all[s]; old != nil {
			table = b.drop(table, old)
		}
		o, ok := said.Get(s)
		if !ok {
			b.dropReset(s)
			continue
		}
		if r := b.read(&o); r.value.Reset != "" {
			b.addReset(r)
		} else {
			table = b.add(table, r)
		}
	}
	b.inForce.Store(table)
}

// Compile makes every override ready for other policies, which are asked for while
// nobody else compiles.
func (b *Index) Compile(policies func() *policy.Set) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.set = policies()
	old, table := b.all, (*overruled)(nil)
	b.all = make(map[limiter.Subject]*Entry, len(old))
	b.names = make(map[overrideName][]*Entry, len(old))
	for _, r := range old {
		other := *r
		other.compile(b.set)
		table = b.add(table, &other)
	}
	b.inForce.Store(table)
}

// read makes an override ready.
func (b *Index) read(said *overrides.Override) *Entry {
	r, err := Decode(said)
	if err != nil {
		b.log.Warn("an override cannot be read, and has no effect on this node: is it of a later version?",
			"subject", said.Subject, "policy", r.value.Policy, "set_on", said.Node, "error", err)
	}
	r.compile(b.set)
	return r
}

func (r *Entry) compile(set *policy.Set) {
	r.compiled = nil
	if r.Override.Unlimited || r.Override.Blocked || len(r.Override.Limits) > 0 {
		r.compiled, _ = set.CompileOverride(r.value.Policy, &r.Override) // nil until the policy is there
	}
}

func (r *Entry) names() []overrideName {
	var names []overrideName
	for _, s := range r.subjects() {
		names = append(names, overrideName{r.value.Policy, s})
	}
	return names
}

// add returns table with r in it.
func (b *Index) add(table *overruled, r *Entry) *overruled {
	b.all[r.Record.Subject] = r
	for _, name := range r.names() {
		b.names[name] = append(b.names[name], r)
		slices.SortFunc(b.names[name], byPrecedence)
		table = table.with(b.identity, name, b.slotOf(name))
	}
	return table
}

// drop returns table without r.
func (b *Index) drop(table *overruled, r *Entry) *overruled {
	delete(b.all, r.Record.Subject)
	for _, name := range r.names() {
		list := slices.DeleteFunc(b.names[name], func(other *Entry) bool { return other == r })
		b.names[name] = list
		if len(list) == 0 {
			delete(b.names, name)
		}
		table = table.with(b.identity, name, b.slotOf(name))
	}
	return table
}

// slotOf returns what checks see of the overrides of one name. It is zero if there are none.
func (b *Index) slotOf(name overrideName) slot {
	entries := b.names[name]
	if len(entries) == 0 {
		return slot{}
	}
	return slot{entries[0], b.stack(entries)}
}

// byPrecedence puts layers first, and then the later change.
func byPrecedence(a, b *Entry) int {
	switch {
	case a.Override.Layer && !b.Override.Layer:
		return -1
	case b.Override.Layer && !a.Override.Layer:
		return 1
	case a.Record.Over(&b.Record):
		return -1
	case b.Record.Over(&a.Record):
		return 1
	}
	return 0
}

// find are the overrides of a policy that are for any of the subjects, in order
// of precedence.
func (b *Index) find(policyName string, subjects []limiter.Subject) (found []*Entry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range subjects {
		for _, r := range b.names[overrideName{policyName, s}] {
			if !slices.Contains(found, r) {
				found = append(found, r)
			}
		}
	}
	slices.SortFunc(found, byPrecedence)
	return found
}

// keptBy returns the override or reset record with subject s, or nil.
func (b *Index) keptBy(s limiter.Subject) *Entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	return cmp.Or(b.all[s], b.resets[s])
}

// All returns every override.
func (b *Index) All() []*Entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	list := make([]*Entry, 0, len(b.all))
	for _, r := range b.all {
		list = append(list, r)
	}
	return list
}
