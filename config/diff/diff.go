package diff

import (
	"cmp"
	"slices"
)

// Diff is the result of a comparison. Its JSON is the response of POST /v1/config/diff.
type Diff struct {
	Changes  []Change  `json:"changes"`
	Losses   []Loss    `json:"losses"`
	Warnings []Warning `json:"warnings"`
}

// Change is a setting that differs, or a policy that only one side has.
type Change struct {
	// Policy is empty for a setting outside the policies.
	Policy string `json:"policy,omitempty"`
	// Setting is empty for a whole policy.
	Setting string `json:"setting,omitempty"`
	// Kind is "added", "removed" or "changed".
	Kind string `json:"kind"`
	// From and To are empty if the value is hidden.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// Restart is set if a reload does not apply the change.
	Restart bool `json:"restart,omitempty"`
}

// The kinds of a Change.
const (
	added   = "added"
	removed = "removed"
	changed = "changed"
)

// Warning points out a change that loses no counts of a policy by itself, but is easy to regret.
type Warning struct {
	Policy  string `json:"policy,omitempty"`
	Problem string `json:"problem"`
	Fix     string `json:"fix"`

	// Durable is set if [Respelled] also finds it among the durable counters alone.
	Durable bool `json:"-"`
}

// Compare says what would happen if a node that has running were given next.
func Compare(running, next Outline) Diff {
	d := Diff{Changes: []Change{}, Losses: []Loss{}, Warnings: []Warning{}} // JSON has no null
	d.Changes = append(d.Changes, comparePolicies(running.Policies, next.Policies)...)
	d.Changes = append(d.Changes, CompareSettings(running.Settings, next.Settings)...)

	settings := settingsEdit{running.Settings, effective(running.Settings, next.Settings)}
	d.Losses = append(d.Losses, lostByIdentity(settings, running.Counters)...)
	d.Losses = append(d.Losses, lost(settings, running.Counters, next.Counters)...)

	d.Warnings = append(d.Warnings, Respelled(running.Counters, next.Counters)...)
	d.Warnings = append(d.Warnings, readmissions(&d, running, next, settings)...)
	d.Warnings = append(d.Warnings, drops(running.Counters, next.Counters)...)
	for _, c := range d.Changes {
		if w, found := c.warning(); found {
			d.Warnings = append(d.Warnings, w)
		}
	}
	return d
}

// LosesDurableCounts reports whether any durable count would no longer apply, or may not, and the
// configuration does not say that this is meant.
func (d *Diff) LosesDurableCounts() bool {
	return slices.ContainsFunc(d.Losses, func(l Loss) bool { return l.Durable && !l.Meant })
}

// NeedRestart returns the settings among changes that a reload does not apply.
func NeedRestart(changes []Change) (paths []string) {
	for _, c := range changes {
		if c.Restart {
			paths = append(paths, c.Setting)
		}
	}
	return paths
}

func comparePolicies(running, next []Policy) (changes []Change) {
	unmatched := make(map[string][]Setting, len(next))
	for _, p := range next {
		unmatched[p.Name] = p.Settings
	}
	for _, old := range running {
		settings, kept := unmatched[old.Name]
		if kept {
			changes = append(changes, comparePolicy(old, settings)...)
		} else {
			changes = append(changes, Change{Policy: old.Name, Kind: removed})
		}
		delete(unmatched, old.Name)
	}
	for _, p := range next {
		if _, isNew := unmatched[p.Name]; isNew {
			changes = append(changes, Change{Policy: p.Name, Kind: added})
		}
	}
	return changes
}

func comparePolicy(running Policy, next []Setting) (changes []Change) {
	add := func(old, now Setting) {
		c := newChange(old, now)
		c.Policy = running.Name
		changes = append(changes, c)
	}
	for _, old := range running.Settings {
		if now := find(next, old.Path); now.Value != old.Value {
			add(old, now)
		}
	}
	for _, now := range next {
		if old := find(running.Settings, now.Path); old.Path == "" {
			add(old, now)
		}
	}
	return changes
}

// newChange describes two different values of a setting. One may be the zero Setting.
func newChange(old, now Setting) Change {
	c := Change{Setting: cmp.Or(old.Path, now.Path), Kind: changed}
	switch {
	case old.Value == "":
		c.Kind = added
	case now.Value == "":
		c.Kind = removed
	}
	if !old.Hidden && !now.Hidden {
		c.From = old.Value
		c.To = now.Value
	}
	return c
}

func (c Change) warning() (Warning, bool) {
	switch {
	case c.Setting == protectPath && c.Kind == removed:
		return Warning{
			Policy:  c.Policy,
			Problem: "the policy is no longer protected",
			Fix:     "add `protect: true` again when you have made your change",
		}, true
	case c.Setting == labelPath:
		return Warning{
			Problem: "after the restart, nodes with the former label reject this one",
			Fix:     "stop all nodes before you change it; see docs/reference/failures.md#another-label-or-secret",
		}, true
	case c.Setting == dataDirPath && c.Kind != added:
		return Warning{
			Problem: "after the restart, the node no longer reads the counts in its present data directory",
			Fix:     "move the directory to the new node.data_dir while the node is stopped",
		}, true
	case c.Setting == singleOwnerPath:
		return Warning{
			Problem: "after the restart, the Redis databases that are added to " + singleOwnerPath + " or removed from it start empty",
			Fix:     "keep the list if clients still need the keys in those databases",
		}, true
	case c.Setting == calendarMonthsPath:
		return Warning{
			Problem: "Envoy's rules with the unit month get new counters, which start from zero",
			Fix:     "change " + calendarMonthsPath + " when a month begins",
		}, true
	}
	return Warning{}, false
}

// String describes c in one line, such as "policy plan: shadow: added true".
func (c Change) String() string {
	var text string
	if c.Policy != "" {
		text = "policy " + c.Policy + ": "
	}
	if c.Setting != "" {
		text += c.Setting + ": "
	}
	switch {
	case c.From != "" && c.To != "":
		text += c.From + " -> " + c.To
	case c.From != "" || c.To != "":
		text += c.Kind + " " + c.From + c.To
	default:
		text += c.Kind
	}
	if c.Restart {
		text += " (needs a restart)"
	}
	return text
}
