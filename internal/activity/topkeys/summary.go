package topkeys

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// identity is what is counted separately. Policy tells an inline limit from a policy of the
// same name, whose fingerprints are equal. Shadow is set only among denials.
type identity struct {
	Fingerprint limiter.Subject `json:"fp"`
	Policy      string          `json:"policy"`
	Shadow      bool            `json:"shadow,omitempty"`
}

// entry is one key of a summary. Its true count is between Count and Count+Error.
type entry struct {
	identity
	Count uint64 `json:"count"`
	Error uint64 `json:"error,omitempty"`

	InlineName string `json:"inline,omitempty"`
	Key        string `json:"key,omitempty"`
	Truncated  bool   `json:"truncated,omitempty"`
	// Limit is that of the last check. First and Last are Unix times.
	Limit string `json:"limit,omitempty"`
	First int64  `json:"first"`
	Last  int64  `json:"last"`
}

// summary describes a stream of checks or denials. Its JSON travels between nodes, so the
// names and meanings of the fields must not change.
type summary struct {
	// Total is the length of the stream.
	Total   uint64  `json:"total"`
	Entries []entry `json:"entries"`
	// Floors has, by policy, the highest count that a key without an entry can have. Floor is
	// that of the other policies.
	Floors map[string]uint64 `json:"floors,omitempty"`
	Floor  uint64            `json:"floor"`
}

func (s *summary) floorOf(policyName string) uint64 {
	if floor, ok := s.Floors[policyName]; ok {
		return floor
	}
	return s.Floor
}

// merge returns the summary of the streams of all parts. If policyName is not empty, it
// describes only the keys of that policy.
func merge(parts []*summary, policyName string) *summary {
	most := 0
	for _, part := range parts {
		most += len(part.Entries)
	}
	sum := &summary{Entries: make([]entry, 0, most), Floors: make(map[string]uint64)}
	index := make(map[identity]int, most)
	for _, part := range parts {
		sum.Total += part.Total
		for i := range part.Entries {
			e := &part.Entries[i]
			if policyName != "" && e.Policy != policyName {
				continue
			}
			at, seen := index[e.identity]
			if !seen {
				at = len(sum.Entries)
				index[e.identity] = len(sum.Entries)
				sum.Entries = append(sum.Entries, entry{identity: e.identity, First: e.First})
			}
			sum.Entries[at].absorb(e)
			// A key may have had the floor of each part that lacks it. The floors of all parts are
			// added below, so take this one away. The unsigned value may wrap until then.
			sum.Entries[at].Error -= part.floorOf(e.Policy)
		}
	}
	sum.addFloors(parts, policyName)
	for i := range sum.Entries {
		sum.Entries[i].Error += sum.floorOf(sum.Entries[i].Policy)
	}
	return sum
}

// addFloors sets each floor of s to the sum of those of parts.
func (s *summary) addFloors(parts []*summary, policyName string) {
	for _, part := range parts {
		if policyName != "" {
			s.Floor += part.floorOf(policyName)
			continue
		}
		s.Floor += part.Floor
		for name, floor := range part.Floors {
			s.Floors[name] += floor - part.Floor // may wrap, as in merge
		}
	}
	for name := range s.Floors {
		s.Floors[name] += s.Floor
	}
}

// absorb adds another entry of the same key to e.
func (e *entry) absorb(other *entry) {
	e.Count += other.Count
	e.Error += other.Error
	e.InlineName = other.InlineName
	if other.Key != "" {
		e.Key = other.Key
		e.Truncated = other.Truncated
	}
	e.First = min(e.First, other.First)
	if other.Last >= e.Last {
		e.Last = other.Last
		e.Limit = other.Limit
	}
}

// trim keeps the n highest entries, in order, and raises the floors to cover the rest. It
// also keeps up to extra entries that rank highest within their policies, so that a busy
// policy does not push out all keys of a quiet one.
func (s *summary) trim(n, extra int) {
	slices.SortFunc(s.Entries, highestFirst)
	n = min(n, len(s.Entries))
	if extra > 0 {
		n += min(extra, promote(s.Entries, n))
	}
	kept := slices.Clone(s.Entries[:n])
	dropped := s.Entries[n:]

	floors := make(map[string]uint64) // only for policies with entries, which bounds its size
	for i := range kept {
		floors[kept[i].Policy] = s.floorOf(kept[i].Policy)
	}
	raise := func(policyName string, floor uint64) {
		if own, ok := floors[policyName]; ok {
			floors[policyName] = max(own, floor)
		} else {
			s.Floor = max(s.Floor, floor)
		}
	}
	for name, floor := range s.Floors {
		raise(name, floor)
	}
	for i := range dropped {
		raise(dropped[i].Policy, dropped[i].Count+dropped[i].Error)
	}
	s.Entries = kept
	s.Floors = floors
}

// promote reorders sorted[from:] by the rank that each entry has within its policy, and
// returns how many of those rank high enough to appear in a report on that policy.
func promote(sorted []entry, from int) (reportable int) {
	var byRank [MaxLimit + 1][]entry
	seen := make(map[string]int)
	for i, e := range sorted {
		rank := min(seen[e.Policy], MaxLimit)
		seen[e.Policy]++
		if i >= from {
			byRank[rank] = append(byRank[rank], e)
		}
	}
	rest := sorted[from:from]
	for _, entries := range byRank {
		rest = append(rest, entries...)
	}
	return len(rest) - len(byRank[MaxLimit])
}

// highestFirst orders by the certain count. Ties are broken so that rows do not jump between reports.
func highestFirst(a, b entry) int {
	switch {
	case a.Count != b.Count:
		return cmp.Compare(b.Count, a.Count)
	case a.Error != b.Error:
		return cmp.Compare(b.Error, a.Error)
	}
	return cmp.Compare(a.Fingerprint.Hi, b.Fingerprint.Hi)
}

// forgetKeys drops the revealed keys and keeps the counts.
func (s *summary) forgetKeys() {
	for i := range s.Entries {
		s.Entries[i].Key = ""
		s.Entries[i].Truncated = false
	}
}
