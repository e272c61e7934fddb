package inlinelist

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// UseService is the name under which [List.ServeUse] must be registered.
const UseService = "inline-use"

const (
	// A limit seems abandoned after longSilence without a check, or after shortSilence if another seems to
	// have taken its place. One that has had longer pauses before gets pauseFactor times the longest.
	longSilence  = time.Hour
	shortSilence = time.Minute
	pauseFactor  = 2
	// rolloutTime is how long the old and the new name of a limit may both get checks.
	rolloutTime = 15 * time.Minute
)

// memberUse is what one member knows about when checks came.
type memberUse struct {
	// Complete is for how long the member has dropped no name. It has had no check of a missing one in that time.
	Complete time.Duration
	Names    map[string]use
}

// use describes the checks of one name.
type use struct {
	// First and Last say how long ago the first and the last check came.
	First, Last time.Duration
	// Pause is the longest time between two checks.
	Pause time.Duration
}

// ServeUse answers a member that calls [Silences].
func (l *List) ServeUse(context.Context, string, []byte) ([]byte, error) {
	return json.Marshal(l.use(time.Now()))
}

func (l *List) use(now time.Time) memberUse {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := memberUse{Names: make(map[string]use)}
	if !l.completeSince.IsZero() {
		m.Complete = min(now.Sub(l.completeSince), minLife)
	}
	for _, e := range slices.Concat(l.kept, l.recent) {
		u := use{First: now.Sub(e.first), Pause: e.pause}
		hasUndatedCheck := slices.ContainsFunc(*e.limits.Load(), func(d *declared) bool { return d.used.Load() })
		if !hasUndatedCheck && !e.last.IsZero() {
			u.Last = now.Sub(e.last)
		}
		m.Names[e.name] = u
	}
	return m
}

// Silences says for how long the given inline policies have had no check at any member. It returns nil
// unless every member answers, because one that does not may be the one that gets the checks.
//
// names has the age of each policy's latest override. One that no member lists is not called abandoned before
// that has waited for a check, since an override may be set before the first request.
func Silences(ctx context.Context, calls *peercall.Exchange, names map[string]time.Duration) []policy.Silence {
	var members []memberUse
	for _, reply := range calls.CallAll(ctx, UseService, nil, timeout) {
		var m memberUse
		if reply.Err != nil || json.Unmarshal(reply.Body, &m) != nil {
			return nil
		}
		members = append(members, m)
	}
	return silences(members, names)
}

func silences(members []memberUse, names map[string]time.Duration) (found []policy.Silence) {
	if len(members) == 0 {
		return nil
	}
	all := mergeUse(members)
	inUse := namesInUse(all)
	for _, policyName := range slices.Sorted(maps.Keys(names)) {
		name := strings.TrimPrefix(policyName, policy.InlinePrefix)
		u, listed := all[name]
		s := policy.Silence{Policy: policyName, For: silenceOf(members, name)}

		patience := longSilence
		successors := successorsOf(name, all, inUse)
		if len(successors) > 0 {
			patience = shortSilence
		}
		waited := s.For
		if !listed {
			waited = min(waited, names[policyName])
		}
		s.Abandoned = waited >= max(patience, pauseFactor*u.Pause)
		// Of several, all but one belong to other services, whose limits an operator must not be sent to.
		if s.Abandoned && len(successors) == 1 {
			s.Successor = policy.InlinePrefix + successors[0]
		}
		found = append(found, s)
	}
	return found
}

// silenceOf returns the time in which no member can have had a check of name. A member that has just
// started, or whose list is full, shortens it.
func silenceOf(members []memberUse, name string) time.Duration {
	var silences []time.Duration
	for _, m := range members {
		if u, listed := m.Names[name]; listed {
			silences = append(silences, u.Last)
		} else {
			silences = append(silences, m.Complete)
		}
	}
	return slices.Min(silences)
}

// mergeUse returns the use of each name in the whole cluster. Its Pause may be too long, which is the safe side.
func mergeUse(members []memberUse) map[string]use {
	all := make(map[string]use)
	for _, m := range members {
		for name, u := range m.Names {
			if other, found := all[name]; found {
				u = use{First: max(u.First, other.First), Last: min(u.Last, other.Last), Pause: max(u.Pause, other.Pause)}
			}
			all[name] = u
		}
	}
	return all
}

// hashedName is a name that ends in a hash, with the words before that.
type hashedName struct{ name, words string }

// namesInUse returns the hashed names that have had a check lately, sorted.
func namesInUse(all map[string]use) (inUse []hashedName) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if words, hashed := routelimit.Words(name); hashed && all[name].Last < longSilence {
			inUse = append(inUse, hashedName{name, words})
		}
	}
	return inUse
}

// successorsOf returns the names that a deploy may have given to the limit with the old name. Each has
// the same words, perhaps after those of an application, and its checks began as the old one's ended.
func successorsOf(old string, all map[string]use, inUse []hashedName) (successors []string) {
	words, hashed := routelimit.Words(old)
	if !hashed {
		return nil
	}
	route := routelimit.ReleasedRoute(old)
	before, listed := all[old]
	for _, candidate := range inUse {
		after := all[candidate.name]
		isAlike := routelimit.EndsInWords(candidate.words, words) || routelimit.HasRoute(candidate.words, route)
		// Two services can have the same route. Their limits get checks side by side.
		tookOver := after.First < before.First && after.First < before.Last+rolloutTime && after.Last <= before.Last
		if isAlike && (!listed || tookOver) {
			successors = append(successors, candidate.name)
		}
	}
	return successors
}
