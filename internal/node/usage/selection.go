package usage

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// selection is a query in the form that an owner needs. It has no key.
type selection struct {
	Scope  limiter.CounterScope
	Salt   uint64
	Resets ledger.Resets
	// Limits is empty if the policy no longer has a durable limit.
	Limits []listedLimit
	// Keep is the keep_usage in force. ConfiguredKeep lacks its default, as in release 0.7.
	Keep, ConfiguredKeep time.Duration
	StoreKeys            bool
	// At is when the list began. It decides which period is the current one, on all pages.
	At int64

	// Fingerprints is empty for all keys.
	Fingerprints            []limiter.Subject
	Period, LimitName, Sort string
	OnlyExcess              bool
	// EndedSince is zero unless the query has it.
	EndedSince time.Time `json:",omitzero"`
}

// span is the time from From until just before To, in Unix ns.
type span struct{ From, To int64 }

// selects reports whether p starts in s, or contains all of it.
func (s span) selects(p ledger.UsagePeriod) bool {
	return p.Start < s.To && (p.Start >= s.From || p.End >= s.To)
}

// clockSkew is how far the clock of an owner may be ahead.
const clockSkew = int64(timing.MaxSkew)

// selectsEnd reports whether EndedSince allows a period with the given end.
func (s *selection) selectsEnd(end int64) bool {
	return s.EndedSince.IsZero() || (s.EndedSince.UnixNano() <= end && end <= s.At)
}

func (s *selection) selectsKey(a *ledger.Account) bool {
	return len(s.Fingerprints) == 0 || slices.Contains(s.Fingerprints, a.Fingerprint)
}

// reachesBackTo reports whether the list is short if it lacks the periods of l that ended by a time.
func (s *selection) reachesBackTo(end int64, l *listedLimit) bool {
	switch {
	case s.Period == policy.CurrentPeriod, s.Period == policy.PreviousPeriod:
		return false // those are always kept
	case s.Period != policy.AllPeriods:
		return l.Dates.From < end
	case s.EndedSince.IsZero():
		return len(s.Fingerprints) == 0 // the history of one key means what is kept of it
	default:
		return s.EndedSince.UnixNano() <= end
	}
}

// periods returns the selected periods of an account whose limit has the history h. It may change all.
func (s *selection) periods(all []ledger.UsagePeriod, h *limitHistory, zones *zoneDates) []ledger.UsagePeriod {
	closed := 0
	for closed < len(all) && all[closed].End <= s.At {
		closed++
	}
	switch s.Period {
	case policy.CurrentPeriod:
		if closed < len(all) && all[closed].Start <= s.At+clockSkew {
			return all[closed : closed+1]
		}
		return nil
	case policy.PreviousPeriod:
		if closed > 0 && s.At < all[closed-1].End+all[closed-1].Following {
			return all[closed-1 : closed]
		}
		return nil
	case policy.AllPeriods:
		return slices.DeleteFunc(all, func(p ledger.UsagePeriod) bool {
			keep := max(s.Keep, h.stored.KeepSince(p.Start))
			expired := p.End+int64(p.Promised(keep)) <= s.At
			return expired || !s.selectsEnd(p.End)
		})
	default:
		// A lifetime quota does not know when its units were used.
		return slices.DeleteFunc(all, func(p ledger.UsagePeriod) bool { return p.End == limiter.LifetimeEnd || !h.dates(&p, zones).selects(p) })
	}
}
