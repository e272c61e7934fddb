package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/limiter"
)

// decision is what a node answered to a check.
type decision struct {
	Allowed      bool           `json:"allowed"`
	Policy       string         `json:"policy"`
	Limit        int64          `json:"limit"`
	Remaining    int64          `json:"remaining"`
	Cost         int64          `json:"cost"`
	RetryAfterMS int64          `json:"retry_after_ms"`
	ResetAfterMS int64          `json:"reset_after_ms"`
	DelayMS      int64          `json:"delay_ms"`
	Source       string         `json:"source"`
	Cause        string         `json:"cause"`
	Shadow       bool           `json:"shadow"`
	DeniedBy     []string       `json:"denied_by"`
	Limits       []limitOutcome `json:"limits"`
	Receipt      string         `json:"receipt"`
	Repeated     bool           `json:"repeated"`
	Detail       string         `json:"detail"` // why no owner decided
	// The following are only of /v1/keys.

	Tier  string   `json:"tier"`
	Tiers []string `json:"tiers"`

	raw json.RawMessage // as the node sent it
}

// limitOutcome is one limit's part in a decision.
type limitOutcome struct {
	Name         string `json:"name"`
	Limit        int64  `json:"limit"`
	Capacity     int64  `json:"capacity"` // 0: it equals Limit
	Remaining    int64  `json:"remaining"`
	RetryAfterMS int64  `json:"retry_after_ms"`
	ResetAfterMS int64  `json:"reset_after_ms"`
	Unit         unit   `json:"unit"`
	Money        *money `json:"money"`
	Soft         bool   `json:"soft"`
	Excess       int64  `json:"excess"` // used beyond the limit
	Crossed      []int  `json:"crossed"`
	Cooling      bool   `json:"cooling"`
	// The following are only of /v1/keys.

	Algorithm string    `json:"algorithm"`
	Used      *int64    `json:"used"`      // nil: unknown
	Resets    time.Time `json:"resets_at"` // zero: it does not, or the next call opens the window
}

// money has the numbers of a money limit as decimals.
type money struct {
	Currency  string `json:"currency"`
	Limit     string `json:"limit"`
	Remaining string `json:"remaining"`
	Used      string `json:"used,omitempty"`
	Excess    string `json:"excess,omitempty"`
	Charged   string `json:"charged,omitempty"`
}

// whole returns what Remaining is a part of. For a bucket that is its size, and not its rate.
func (l limitOutcome) whole() int64 { return cmp.Or(l.Capacity, l.Limit) }

// paused is policy.LimitResult.Paused.
func (l limitOutcome) paused() bool { return l.Cooling && (l.Remaining > 0 || l.Soft) }

// notes writes a line each for the money charged, the thresholds crossed and the excess.
func (l limitOutcome) notes(w *strings.Builder) {
	if l.Money != nil && strings.Trim(l.Money.Charged, "0.") != "" {
		fmt.Fprintf(w, "%s: charged %s %s\n", l.Name, l.Money.Charged, l.Unit.name())
	}
	for _, percent := range l.Crossed {
		fmt.Fprintf(w, "%s: crossed %d%%\n", l.Name, percent)
	}
	w.WriteString(excessNote(l.Name, l.Unit, cmp.Or(l.Used, &l.Limit), l.Excess))
}

func newDecision(a answer) (decision, error) {
	d := decision{raw: a.body}
	if err := json.Unmarshal(a.body, &d); err != nil {
		return decision{}, fmt.Errorf("the answer is not a decision: %w", err)
	}
	return d, nil
}

// MarshalJSON passes on what the node sent, fields unknown here included.
func (d decision) MarshalJSON() ([]byte, error) { return d.raw, nil } //nolint:unparam // as json.Marshaler has it

// unavailable returns the error for a lookup that no owner answered: the node's reason if it gave
// one, or else the given one.
func (d decision) unavailable(reason string) error {
	return &unreachableError{cmp.Or(d.Detail, fmt.Sprintf("%s (source %s); try again, or see murmurate members", reason, d.Source))}
}

func (d decision) text(w *strings.Builder) {
	switch {
	case !d.Allowed && d.Detail != "":
		w.WriteString("denied: " + plaintext.EscapeLine(d.Detail))
	case !d.Allowed && d.Cause == limiter.CauseOwnerFull.String():
		w.WriteString("denied: the key's owner has no room for its counter; raise limiter.max_keys, or add nodes")
	case !d.Allowed && d.Source == limiter.SourceFailClosed.String():
		fmt.Fprintf(w, "denied: the counter is unavailable because its owner is unreachable or cannot store it; retry %s", after(d.RetryAfterMS))
	case !d.Allowed && d.blocked() && d.Limit > 0 && d.Remaining == 0: // not a limit of 0, or a cost above the limit
		fmt.Fprintf(w, "denied: this key is blocked by an override%s (policy %s)\n", blockEnd(d.RetryAfterMS), d.Policy)
		return
	case !d.Allowed && slices.ContainsFunc(d.Limits, limitOutcome.paused):
		fmt.Fprintf(w, "denied: this key is paused; retry %s", after(d.RetryAfterMS))
	case !d.Allowed:
		fmt.Fprintf(w, "denied by %s: retry %s", strings.Join(d.DeniedBy, ", "), after(d.RetryAfterMS))
	case d.Shadow && len(d.DeniedBy) > 0:
		fmt.Fprintf(w, "allowed in shadow, would be denied by %s", strings.Join(d.DeniedBy, ", "))
	case d.Source == limiter.SourceFailOpen.String():
		w.WriteString("allowed without counting")
	default:
		w.WriteString("allowed: " + d.left())
	}
	if d.DelayMS > 0 {
		fmt.Fprintf(w, ", wait %v first", millis(d.DelayMS))
	}
	d.details(w)
}

// left says what remains of the limit that is closest to denying.
func (d decision) left() string {
	closest := limitOutcome{Limit: d.Limit}
	if i := slices.IndexFunc(d.Limits, func(l limitOutcome) bool { return l.Limit == d.Limit && l.Remaining == d.Remaining }); i >= 0 {
		closest = d.Limits[i]
	}
	return closest.Unit.number(d.Remaining) + " left of " + closest.Unit.format(closest.whole())
}

// details ends the line of the outcome. It then shows each limit if there are several, their
// notes, and the receipt.
func (d decision) details(w *strings.Builder) {
	fmt.Fprintf(w, " (policy %s, source %s", d.Policy, d.Source)
	if d.Cause != "" {
		w.WriteString(", cause " + plaintext.EscapeLine(d.Cause))
	}
	w.WriteString(")\n")
	if len(d.Limits) > 1 {
		rows := [][]string{{"LIMIT", "LEFT", "OF", "RETRY", "FULL"}}
		for _, l := range d.Limits {
			rows = append(rows, []string{l.Name, l.Unit.format(l.Remaining), l.Unit.format(l.whole()), after(l.RetryAfterMS), after(l.ResetAfterMS)})
		}
		table(w, rows)
	}
	for _, l := range d.Limits {
		l.notes(w)
	}
	if d.Receipt != "" {
		fmt.Fprintf(w, "receipt: %s\n", d.Receipt)
	}
}

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

// after says when something happens that is ms milliseconds away.
func after(ms int64) string {
	switch {
	case ms < 0:
		return "never"
	case ms == 0:
		return "now"
	}
	return "in " + millis(ms).String()
}
