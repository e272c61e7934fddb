package decide

import (
	"hash/maphash"
	"math/bits"
	"strings"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/policy"
)

// spellings finds clients that are counted twice in one policy: by requests under a key such as
// header:x-api-key=k1, and by checks that give the key k1. It knows only this node's checks.
type spellings struct {
	// recent holds the hashes of the values that were charged last. The lowest bit of each is
	// set if the value came with its source. A newer value overwrites an older one.
	recent [4096]atomic.Uint64
	lines  logsample.Sampler[string] // by policy

	sawRequest atomic.Bool  // a check with attributes has been charged
	keyed      atomic.Int64 // the checks with only a key that were remembered before that
}

// watches reports whether to remember the key of a charged check. A node that gets no
// requests with attributes stops once it has filled recent, and so spares its checks the hashing.
func (s *spellings) watches(r *policy.Request, p *policy.Policy) bool {
	switch {
	case r.Attributes != nil:
		if !s.sawRequest.Load() {
			s.sawRequest.Store(true)
		}
		return true
	case len(p.Key) != 1:
		return false
	}

	// Add counts this check, and the Load before it avoids that write once recent is full. This is one
	// expression so that the function can be inlined.
	const most = int64(len(s.recent))
	return s.sawRequest.Load() || (s.keyed.Load() < most && s.keyed.Add(1) <= most)
}

var spellingSeed = maphash.MakeSeed()

// withSourceBit is set in an element of spellings.recent if the value came with its source.
const withSourceBit = 1

// conflicts reports whether the same value was last charged in its other spelling, such as k1
// instead of header:x-api-key=k1. If charged is set, it remembers key's spelling.
func (s *spellings) conflicts(policyName, key string, charged bool) bool {
	value, withSource := valueOf(key)

	// The rotation keeps a value that equals the policy's name from hashing to zero.
	policyHash := bits.RotateLeft64(maphash.String(spellingSeed, policyName), 17)
	hash := (maphash.String(spellingSeed, value) ^ policyHash) &^ withSourceBit
	if withSource {
		hash |= withSourceBit
	}

	// The index leaves that bit out, so both spellings of a value share a slot.
	slot := &s.recent[(hash>>1)%uint64(len(s.recent))]
	last := slot.Load()
	if charged && last != hash {
		slot.Store(hash)
	}

	otherSpelling := hash ^ withSourceBit
	return last == otherSpelling
}

// valueOf returns VALUE and true for a key of the form SOURCE=VALUE. It returns any other key
// unchanged.
func valueOf(key string) (value string, withSource bool) {
	source, value, found := strings.Cut(key, "=")
	if !found || strings.Contains(value, "&") {
		return key, false
	}
	kind, _, _ := strings.Cut(source, ":")
	switch policy.KeyKind(kind) {
	case policy.KeyIP:
		return strings.TrimSuffix(value, "/32"), true
	case policy.KeyHeader, policy.KeyCookie, policy.KeyQuery, policy.KeyAttr, policy.KeyJWT, policy.KeyBody, policy.KeyPath, policy.KeyHost:
		return value, true
	default:
		return key, false
	}
}

// keySource returns SOURCE for a key of the form SOURCE=VALUE that is no address, and otherwise "".
func keySource(key string) string {
	const maxSourceBytes = 128
	source, _, found := strings.Cut(key, "=")
	if !found || source == string(policy.KeyIP) || len(source) > maxSourceBytes {
		return ""
	}
	if _, withSource := valueOf(key); !withSource {
		return ""
	}
	return source
}

// notePeek warns if r peeks at a key whose other spelling is the one in use. It is for the
// peeks of callers: the lookup of a policy.Target reads both spellings on purpose.
func (e *Engine) notePeek(r *policy.Request) {
	if r.Peek && !r.Receipt && r.Policy != "" && r.Key != "" {
		if _, withSource := valueOf(r.Key); !withSource {
			e.noteSpelling(r.Policy, r.Key, false)
		}
	}
}

// noteSpelling warns if key is in use both as VALUE and as SOURCE=VALUE, which have separate
// counters. If charged is set, it remembers key's spelling.
func (e *Engine) noteSpelling(policyName, key string, charged bool) {
	s := &e.mistakes.spellings
	if !s.conflicts(policyName, key, charged) {
		return
	}
	policyName = strings.Clone(policyName) // a request's may point into the caller's buffer
	if skipped, due := s.lines.Due(policyName, time.Now()); due {
		e.mistakes.log.Warn("one key is in use in two spellings, which have separate counters: requests are counted as SOURCE=VALUE, "+
			"such as header:x-api-key=k1, but a check or peek gave the value alone; give it the full key or the request's attributes",
			"policy", policyName, "key", e.options.Identity.Subject(policyName, key).String(), "more_since_last_line", skipped)
	}
}
