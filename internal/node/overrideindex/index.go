package overrideindex

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/overrides"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Index holds the run-time overrides, compiled for the policies in force. It mirrors an
// overrides.Overrides, and is safe for concurrent use.
type Index struct {
	identity cluster.Identity
	log      *slog.Logger
	current  atomic.Pointer[snapshot] // nil while there are none
	// salts has an element for each policy that was reset. It is nil until the first reset.
	salts atomic.Pointer[map[string]saltedReset]

	mu  sync.Mutex
	set *policy.Set
	// all holds every override by its record's subject, including those of missing policies.
	all map[limiter.Subject]*Entry
	// counts has the number of elements of all for each policy.
	counts map[string]int
	// names holds the overrides for each name, in order of precedence.
	names map[overrideName][]*Entry
	// networks caches the results of networksLocked, by policy.
	networks map[string]networkSummary
	// resets are the reset records, by subject.
	resets map[limiter.Subject]*Entry
}

// overrideName identifies one spelling of a key in a policy, such as "k1" or
// "header:x-api-key=k1". An override is stored under one subject, but can have several names.
type overrideName struct {
	policy  string
	subject limiter.Subject
}

// New returns an empty Index. Call Compile before Follow.
func New(identity cluster.Identity, log *slog.Logger) *Index {
	return &Index{identity: identity, log: log, resets: make(map[limiter.Subject]*Entry)}
}

// Follow updates the index with the current records of the given subjects.
func (ix *Index) Follow(records *overrides.Overrides, subjects []limiter.Subject) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	snap := ix.current.Load()
	for _, s := range subjects {
		if old := ix.all[s]; old != nil {
			snap = ix.dropLocked(snap, old)
		}
		o, ok := records.Get(s)
		if !ok {
			ix.dropResetLocked(s)
			continue
		}
		if r := ix.newEntryLocked(&o); r.value.Reset != "" {
			ix.addResetLocked(r)
		} else {
			snap = ix.addLocked(snap, r)
		}
	}
	ix.current.Store(snap)
}

// Compile recompiles every override. It calls policies under the lock, so that concurrent calls
// end with the latest set.
func (ix *Index) Compile(policies func() *policy.Set) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	ix.set = policies()
	old := ix.all
	snap := (*snapshot)(nil)
	ix.all = make(map[limiter.Subject]*Entry, len(old))
	ix.counts = make(map[string]int)
	ix.networks = make(map[string]networkSummary)
	ix.names = make(map[overrideName][]*Entry, len(old))
	for _, r := range old {
		other := *r
		other.compile(ix.set)
		snap = ix.addLocked(snap, &other)
	}
	ix.current.Store(snap)
}

// newEntryLocked decodes and compiles a record. It logs a warning if decoding fails.
func (ix *Index) newEntryLocked(record *overrides.Override) *Entry {
	r, err := Decode(record)
	if err != nil {
		ix.log.Warn("an override cannot be read, and has no effect on this node; a later release may have written it",
			"subject", record.Subject, "policy", r.value.Policy, "set_on", record.Node, "error", err)
	}
	r.compile(ix.set)
	return r
}

func (r *Entry) compile(set *policy.Set) {
	r.compiled = nil
	if policy.IsInline(r.value.Policy) {
		// Each check compiles the override again, for the limits that it brings.
		inline, _ := (&policy.Inline{Name: r.value.Policy}).Set() // nil if the name is invalid
		set = cmp.Or(inline, set)
	}
	if r.Override.Unlimited || r.Override.Blocked || r.Override.SetsLimits() {
		r.compiled, _ = set.CompileOverride(r.value.Policy, &r.Override) // nil if the policy is missing
	}
}

func (r *Entry) names() []overrideName {
	var names []overrideName
	for _, s := range r.subjects() {
		names = append(names, overrideName{r.value.Policy, s})
	}
	return names
}

// addLocked indexes r, and returns a copy of snap that includes it.
func (ix *Index) addLocked(snap *snapshot, r *Entry) *snapshot {
	ix.all[r.Record.Subject] = r
	ix.counts[r.value.Policy]++
	ix.forgetNetworksLocked(r)
	for _, name := range r.names() {
		ix.names[name] = append(ix.names[name], r)
		slices.SortFunc(ix.names[name], byPrecedence)
		snap = snap.with(ix.identity, name, ix.overridesOfLocked(name))
	}
	return snap
}

// dropLocked removes r from the index, and returns a copy of snap without it.
func (ix *Index) dropLocked(snap *snapshot, r *Entry) *snapshot {
	delete(ix.all, r.Record.Subject)
	ix.counts[r.value.Policy]--
	if ix.counts[r.value.Policy] == 0 {
		delete(ix.counts, r.value.Policy)
	}
	ix.forgetNetworksLocked(r)
	for _, name := range r.names() {
		list := slices.DeleteFunc(ix.names[name], func(other *Entry) bool { return other == r })
		ix.names[name] = list
		if len(list) == 0 {
			delete(ix.names, name)
		}
		snap = snap.with(ix.identity, name, ix.overridesOfLocked(name))
	}
	return snap
}

// overridesOfLocked returns what checks see of the overrides of one name. It is zero if there are none.
func (ix *Index) overridesOfLocked(name overrideName) namedOverrides {
	entries := ix.names[name]
	if len(entries) == 0 {
		return namedOverrides{}
	}
	return namedOverrides{entries[0], ix.stack(entries)}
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

// ByKey orders overrides by policy and fingerprint, and then by precedence.
func ByKey(a, b *Entry) int {
	s, other := a.Subject(), b.Subject()
	return cmp.Or(cmp.Compare(a.Policy(), b.Policy()), cmp.Compare(s.Hi, other.Hi), cmp.Compare(s.Lo, other.Lo), byPrecedence(a, b))
}

// find returns a policy's overrides for any of the subjects, in order of precedence.
func (ix *Index) find(policyName string, subjects []limiter.Subject) (found []*Entry) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	for _, s := range subjects {
		for _, r := range ix.names[overrideName{policyName, s}] {
			if !slices.Contains(found, r) {
				found = append(found, r)
			}
		}
	}
	slices.SortFunc(found, byPrecedence)
	return found
}

// MatchOptionsWithout returns the options for looking up the key with the given subjects as if its override
// had been removed, or only its newest layer.
func (ix *Index) MatchOptionsWithout(policyName string, subjects []limiter.Subject, onlyLayer bool) policy.MatchOptions {
	var left *policy.CompiledOverride
	if found := ix.find(policyName, subjects); onlyLayer && len(found) > 0 {
		if found[0].Override.Layer {
			found = found[1:]
		}
		left = ix.stack(found)
	}
	options := *ix.MatchOptions(true)
	options.Override = func(string, string) *policy.CompiledOverride { return left }
	return options
}

// byRecordSubject returns the override or reset record with subject s, or nil.
func (ix *Index) byRecordSubject(s limiter.Subject) *Entry {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	return cmp.Or(ix.all[s], ix.resets[s])
}

// All returns every override.
func (ix *Index) All() []*Entry {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	list := make([]*Entry, 0, len(ix.all))
	for _, r := range ix.all {
		list = append(list, r)
	}
	return list
}

// Len returns the number of overrides that [Index.All] has.
func (ix *Index) Len() int {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	return len(ix.all)
}

// Count returns the number of a policy's overrides, including layers.
func (ix *Index) Count(policyName string) int {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	return ix.counts[policyName]
}
