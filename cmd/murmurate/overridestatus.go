package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// overrideStatus is one override that is set. A restored backup can put any text into its
// fields, so its methods return only printable text.
type overrideStatus struct {
	Policy      string            `json:"policy"`
	Fingerprint string            `json:"fingerprint"`
	Key         string            `json:"key"`     // empty unless the policy stores keys
	Network     string            `json:"network"` // its size; empty for a key
	Limits      policy.LimitSpecs `json:"limits"`
	Changes     policy.LimitSpecs `json:"changes"`
	Unlimited   bool              `json:"unlimited"`
	Blocked     bool              `json:"blocked"`
	InForce     bool              `json:"in_force"`
	ExpiresInMS int64             `json:"expires_in_ms"` // 0: never
	SetOn       string            `json:"set_on"`
	CreatedAt   time.Time         `json:"created_at"` // zero: not known
	Note        string            `json:"note"`
	Layer       bool              `json:"layer"`
	Configured  bool              `json:"configured"`
	Beneath     *overrideStatus   `json:"beneath"`
	Replaced    []overrideStatus  `json:"replaced"`
	Warnings    []string          `json:"warnings"`

	InForceUnknown bool   `json:"in_force_unknown"`
	IdleMS         *int64 `json:"idle_ms"` // nil: not known, or not a one-line limit
	Abandoned      bool   `json:"abandoned"`
}

// summary describes o in one line.
func (o *overrideStatus) summary() string {
	text := fmt.Sprintf("%s for %s (policy %s, expires %s", o.effect(), o.subject(), printable(o.Policy), o.expires())
	if o.Note != "" {
		text += ", note " + strconv.Quote(o.Note)
	}
	return text + ")"
}

// subject says whom o is for.
func (o *overrideStatus) subject() string {
	if o.Network == "" {
		return printable(cmp.Or(o.Key, o.Fingerprint))
	}
	return printable(o.Fingerprint) + " (network " + printable(o.Network) + ")"
}

// effect says what the key has; limits as --limit takes them.
func (o *overrideStatus) effect() string {
	var words []string
	if o.Layer {
		words = append(words, "layer")
	}
	switch {
	case o.Unlimited:
		words = append(words, "unlimited")
	case o.Blocked:
		words = append(words, "blocked")
	default:
		for _, spec := range slices.Concat(o.Limits, o.Changes) {
			words = append(words, printable(formatLimit(&spec)))
		}
	}
	return strings.Join(words, " ")
}

// inForce says whether it has an effect.
func (o *overrideStatus) inForce() string {
	switch {
	case o.InForceUnknown:
		return "unknown"
	case o.Abandoned:
		return "unused"
	}
	return yesNo(o.InForce)
}

// idle says for how long its one-line limit has had no check.
func (o *overrideStatus) idle() string {
	if o.IdleMS == nil {
		return "-"
	}
	return millis(*o.IdleMS).Truncate(time.Second).String()
}

// created says when it was set.
func (o *overrideStatus) created() string {
	if o.CreatedAt.IsZero() {
		return "-"
	}
	return o.CreatedAt.Format(time.RFC3339)
}

// expires says when it ends.
func (o *overrideStatus) expires() string {
	if o.ExpiresInMS == 0 {
		return "never"
	}
	return "in " + max(millis(o.ExpiresInMS).Round(time.Second), time.Second).String()
}

// blockEnd says when a blocked key may retry. It is empty if the block does not end.
func blockEnd(retryAfterMS int64) string {
	if retryAfterMS <= 0 {
		return ""
	}
	return "; retry " + after(retryAfterMS)
}

// overrideList is the answer to GET /v1/overrides.
type overrideList struct {
	Overrides []overrideStatus `json:"overrides"`

	raw json.RawMessage // as the node sent it
}

// MarshalJSON passes on what the node sent, fields unknown here included.
func (l overrideList) MarshalJSON() ([]byte, error) { return l.raw, nil } //nolint:unparam // as json.Marshaler has it

func (l overrideList) text(w *strings.Builder) {
	if len(l.Overrides) == 0 {
		fmt.Fprintln(w, "no overrides")
		return
	}
	rows := [][]string{{"POLICY", "KEY", "OVERRIDE", "IN FORCE", "EXPIRES", "SET ON", "CREATED", "NOTE"}}
	for i := range l.Overrides {
		o := &l.Overrides[i]
		rows = append(rows, []string{
			printable(o.Policy), o.subject(), o.effect(), o.inForce(), o.expires(),
			cmp.Or(printable(o.SetOn), "-"), o.created(), cmp.Or(printable(o.Note), "-"),
		})
	}
	if slices.ContainsFunc(l.Overrides, func(o overrideStatus) bool { return o.IdleMS != nil }) {
		const beforeNote = 7
		rows[0] = slices.Insert(rows[0], beforeNote, "NO CHECK FOR")
		for i := range l.Overrides {
			rows[i+1] = slices.Insert(rows[i+1], beforeNote, l.Overrides[i].idle())
		}
	}
	table(w, rows)
	l.notesText(w)
}

// notesText explains the overrides that may not be in force.
func (l overrideList) notesText(w *strings.Builder) {
	var warnings []string
	for i := range l.Overrides {
		warnings = append(warnings, l.Overrides[i].Warnings...)
	}
	if len(warnings) > 0 {
		w.WriteString("\n")
		for _, warning := range slices.Compact(warnings) { // the list is sorted by policy
			fmt.Fprintf(w, "unused: %s\n", printable(warning))
		}
		fmt.Fprintf(w, "fix: %s\n", policy.SilenceFix)
	}
	if slices.ContainsFunc(l.Overrides, func(o overrideStatus) bool { return o.InForceUnknown }) {
		w.WriteString("\nunknown: this node cannot read the policies of some members; murmurate why KEY names them\n")
	}
}
