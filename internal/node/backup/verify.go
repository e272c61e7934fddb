package backup

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/limiter"
)

const (
	day = 24 * time.Hour
	// clockTolerance allows for the time that a backup takes, and for clocks that are or were wrong.
	clockTolerance = 31 * day
	// maxOverrideLife is the longest expiry that Node.SetOverride accepts.
	maxOverrideLife = 10 * limiter.MaxPeriod
	// maxUsed is where a limiter's count stops.
	maxUsed = 1 << 59
	// recordBytes is the memory of a policy, a limit or an override during a restore, without its text.
	recordBytes = 256
)

// verifier looks for records that no node can have written. The checksum does not rule them out,
// because any program can compute it, and a node would keep such a record for decades.
type verifier struct {
	// began is when the backup began, or the cluster's time if that is earlier.
	began  time.Time
	memory int64 // that the manifest would take
	err    error // about the first such record
}

// verify reads a whole file without keeping it, and checks that this cluster can restore it.
func (s *Service) verify(in io.Reader) (backupfile.Summary, error) {
	v := verifier{began: time.Unix(0, s.node.Clock.Now().Wall)}
	var identity uint64
	summary, err := backupfile.Scan(in, backupfile.Visitor{
		Header: func(h backupfile.Header) {
			identity = h.Identity
			if h.Created.Before(v.began) {
				v.began = h.Created
			}
		},
		Policy: v.policy, Override: v.override, Counts: v.counts, Entries: v.entries,
	})
	switch limit := int64(resources.MemoryLimit()); {
	case err != nil:
	case identity != s.node.Identity.Check():
		err = identityError(identity)
	case v.err != nil:
		err = v.err
	case v.memory > limit/4:
		err = fmt.Errorf("%w: its policies and overrides need %d MiB, which is more than a quarter of this node's memory limit: raise the limit",
			backupfile.ErrInvalid, v.memory>>20)
	}
	return summary, err
}

func (v *verifier) refuse(format string, args ...any) {
	if v.err == nil {
		v.err = fmt.Errorf("%w: it has %s, so nothing was restored: the file was altered, or the clock of one of the clusters is wrong",
			backupfile.ErrInvalid, fmt.Sprintf(format, args...))
	}
}

// beyond reports whether a time in Unix ns is too late for something that lasts at most longest.
func (v *verifier) beyond(at int64, longest time.Duration) bool {
	return time.Unix(0, at).After(v.began.Add(longest + clockTolerance))
}

func date(at int64) string { return time.Unix(0, at).UTC().Format(time.DateOnly) }

func (v *verifier) counts(counts []limiter.WindowCount) {
	for i := 0; i < len(counts) && v.err == nil; i++ {
		switch c := &counts[i]; {
		case (c.End != limiter.LifetimeEnd || c.ID.Algorithm != limiter.Quota) && v.beyond(c.End, limiter.MaxPeriod):
			v.refuse("a quota whose period ends on %s, although no period is longer than %d days", date(c.End), limiter.MaxPeriod/day)
		case c.Used > maxUsed:
			v.refuse("a quota with %d units used, which is more than a node can count", c.Used)
		}
	}
}

func (v *verifier) entries(entries []backupfile.Entry) {
	for _, e := range entries {
		kind := e.ID.Algorithm
		life, bounded := ledger.LongestLife(kind)
		switch {
		case !ledger.InBackups(kind):
			v.refuse("a record of kind %d, which no backup has", uint8(kind))
		case bounded && v.beyond(e.End, life):
			v.refuse("a receipt, an ID or a reset that lasts until %s", date(e.End))
		}
	}
}

func (v *verifier) policy(p backupfile.Policy) {
	v.memory += int64(recordBytes + len(p.Name) + len(p.ResetNode))
	for _, l := range p.Limits {
		v.memory += int64(recordBytes + 2*len(l.Name))
	}
	// A version is the time in Unix ms. It never goes back, so it may be from any clock that a
	// node once had, but not from beyond the range of Unix ns.
	if p.ResetVersion > 1<<63/uint64(time.Millisecond) {
		v.refuse("a reset of policy %.80q with the impossible version %d", p.Name, p.ResetVersion)
	}
}

// storedEffect is the part of an override's value that has bounds. An unknown algorithm or time
// zone is not among them: a later release or another machine may know it.
type storedEffect struct {
	Limits             []storedLimit
	Unlimited, Blocked bool
}

type storedLimit struct {
	Count, Burst int64
	Period       time.Duration
}

func (e *storedEffect) impossible() bool {
	return (e.Unlimited && e.Blocked) || len(e.Limits) > limiter.MaxCharges || slices.ContainsFunc(e.Limits, func(l storedLimit) bool {
		return min(l.Count, l.Burst) < 0 || max(l.Count, l.Burst) > limiter.MaxCount || l.Period <= 0 || l.Period > limiter.MaxPeriod
	})
}

func (v *verifier) override(o backupfile.Override) {
	v.memory += int64(recordBytes + 2*len(o.Value))
	var value struct {
		storedEffect
		Layer         storedEffect
		Policy, Reset string
	}
	switch err := json.Unmarshal(o.Value, &value); {
	case err != nil || value.Policy == "" || value.Reset != "":
		v.refuse("a record that is not an override among its overrides")
	case value.impossible() || value.Layer.impossible():
		v.refuse("an override in policy %.80q with impossible limits", value.Policy)
	case o.Expires != 0 && v.beyond(o.Expires, maxOverrideLife):
		v.refuse("an override that expires on %s, although no expiry is longer than %d days", date(o.Expires), maxOverrideLife/day)
	}
}
