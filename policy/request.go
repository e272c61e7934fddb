package policy

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
)

// MaxKeyBytes is the maximum length of a key.
const MaxKeyBytes = 1024

// MaxIDBytes is the maximum length of Request.ID.
const MaxIDBytes = 128

// InlineName is the namespace of an inline limit without a name.
const InlineName = "inline"

// MaxInlineLimits is how many limits one check can bring.
const MaxInlineLimits = 8

// Request is one check.
type Request struct {
	// Policy names the policy to apply. It must be empty if Limit is set. If it is empty
	// and Attributes is set, every matching policy applies.
	Policy string
	// Attributes describes the request, for policies to match and build keys from. It may
	// be nil.
	Attributes Attributes
	// Key identifies the client that is limited: 1 to MaxKeyBytes bytes of UTF-8. With
	// Attributes it may be empty, and each policy then builds its own.
	Key string
	// DefaultKey is the key for policies that define none, if Key is empty.
	DefaultKey string
	// FormerKey, if not empty, is an earlier spelling of DefaultKey under which
	// overrides and quotas may be stored. See [Applied].
	FormerKey string
	// Tier selects a tier of the named policy, for reading counters by key. It must be
	// empty if Attributes is set, because they determine the tier.
	Tier string
	// Limit, if not nil, is an inline limit to apply instead of a policy. Its Name is the
	// namespace of its counter, and defaults to InlineName. Without a name, each count and
	// burst has a counter of its own. If it has a policy's name, algorithm and period, it shares
	// that policy's counter; see Isolated.
	Limit *limiter.Limit
	// MoreLimits, if not nil, has further limits that apply together with Limit, and count under its name.
	// All are charged or none. No two may have the same period.
	MoreLimits *[]limiter.Limit
	// Isolated keeps the counter of Limit apart from those of all policies,
	// whatever its name. Set it when Limit comes from an untrusted caller, as
	// the HTTP API does. A named limit then shares its counter only with other
	// isolated requests, and is an [Inline] policy. Without Limit it has no effect.
	Isolated bool
	// Cost is the number of units to charge. 0 means the policy's cost, by default 1.
	Cost int64
	// Costs, when not nil, gives limits costs of their own, in place of Cost:
	// &policy.Costs{"tokens": 700}. The other limits are charged what the policy
	// says. The map is only read, and only during the call.
	Costs *Costs
	// Peek returns the decision without charging.
	Peek bool
	// TTL is how long an acquired lease lasts without a renewal, at most the ttl of each
	// of its concurrency limits. 0 means the shortest of those. Checks ignore it.
	TTL time.Duration
	// Receipt treats the cost as an estimate. An admitted request gets a receipt, with
	// which to settle the actual cost within [limiter.ReceiptLife]. With Peek, nothing is
	// charged until then. It does not affect concurrency limits.
	Receipt bool
	// CachesDenials asks for [Decision.CacheFor].
	CachesDenials bool
	// CachedDenials, if not nil, turns the check into a report. It charges nothing, and is denied.
	// The node counts the reported denials in its metrics, top keys and history.
	CachedDenials *CachedDenials
	// ID, if not empty, makes the request safe to repeat. For ten minutes, a request with
	// the same ID, policies and key as an admitted one is admitted again at any node, with
	// the same lease or receipt, and charges nothing; Decision.Repeated is then set. A
	// repeat with another cost is an ErrInput. A denial is not remembered. An ID has at most
	// MaxIDBytes bytes of UTF-8. Repeats are free, so never let the limited party choose it.
	ID string
	// OnUnreachable, if not nil, replaces the policy's failure mode.
	OnUnreachable *Unreachable
	// OnCut, if not nil, replaces the policy's behavior during a network split.
	OnCut *Cut
	// Scope, if not nil, hides all other policies from the request, as [Set.Within] does. A client
	// does not send it: a remote node applies the scope of the client's token.
	Scope *Scope
}

// Errors of a Request, matched with errors.Is.
var (
	// ErrInput matches every error that the caller can fix by changing the request.
	ErrInput = errors.New("invalid request")
	// ErrUnknownPolicy is the ErrInput for a policy that does not exist.
	ErrUnknownPolicy = errors.New("unknown policy")
	// ErrReceiptExpired is the ErrInput for a receipt that is too old to settle.
	ErrReceiptExpired = errors.New("expired receipt")
	// ErrMissingKey is the ErrInput of a request that [Policy.RequireKey] refuses.
	ErrMissingKey = errors.New("missing key")
)

// InputError describes an invalid request or policy. It matches [ErrInput].
type InputError struct {
	// Field is the JSON path of the invalid field, such as "key".
	Field string
	// Detail says what is wrong and how to fix it.
	Detail string
	// Unknown is set when the policy does not exist.
	Unknown bool
	// Other is the path of the field that this one conflicts with, if any.
	Other string
	// Expired is set when the receipt was valid but has expired.
	Expired bool
	// Token is set when the request's JSON Web Token is invalid.
	Token bool
	// MissingKey is set when the request lacks a part of a required key.
	MissingKey bool
	// Unreadable is set when the value that selects the request's tier or prices, or a part of
	// the key of a money, soft or durable limit, is ambiguous or cannot be read. Detail then
	// quotes nothing of the request.
	Unreadable bool
	// Policy and Source name the policy and the missing or unreadable value, such as
	// "attr:team". They are empty in the errors of a remote node.
	Policy, Source string
}

// Error joins field and detail.
func (e *InputError) Error() string { return e.Field + ": " + e.Detail }

// Is matches ErrInput, and ErrUnknownPolicy, ErrReceiptExpired, ErrToken or
// ErrMissingKey if that is the cause.
func (e *InputError) Is(target error) bool {
	return target == ErrInput || (e.Unknown && target == ErrUnknownPolicy) || (e.Expired && target == ErrReceiptExpired) ||
		(e.Token && target == ErrToken) || (e.MissingKey && target == ErrMissingKey)
}

// InputErrors returns the InputErrors in err, which may be nil, a single error or a
// joined one.
func InputErrors(err error) []*InputError {
	var errs []*InputError
	for _, e := range splitErrors(err) {
		if input, ok := errors.AsType[*InputError](e); ok {
			errs = append(errs, input)
		}
	}
	return errs
}

// CheckKey returns an [InputError] unless key is 1 to MaxKeyBytes bytes of UTF-8.
func CheckKey(key string) error {
	switch {
	case key == "":
		return &InputError{Field: "key", Detail: "must not be empty"}
	case len(key) > MaxKeyBytes:
		return &InputError{Field: "key", Detail: fmt.Sprintf("must be at most %d bytes, got %d", MaxKeyBytes, len(key))}
	case !utf8.ValidString(key):
		return &InputError{Field: "key", Detail: "must be valid UTF-8"}
	}
	return nil
}

// checkID returns an InputError unless id is a valid Request.ID.
func checkID(id string) error {
	switch {
	case len(id) > MaxIDBytes:
		return &InputError{Field: "id", Detail: fmt.Sprintf("must be at most %d bytes, got %d: use a UUID or a hash", MaxIDBytes, len(id))}
	case !utf8.ValidString(id):
		return &InputError{Field: "id", Detail: "must be valid UTF-8"}
	}
	return nil
}

// unknownPolicyError returns the error for a name that is not a policy of s.
func (s *Set) unknownPolicyError(name string) error {
	if name == "" {
		return &InputError{Field: "policy", Detail: "must name a policy, or the check must bring attributes that policies match, or a limit"}
	}
	if err := s.scope.Check(name); err != nil {
		return err
	}
	detail := fmt.Sprintf("there is no policy %q%s", clip(name), didYouMean(name, s.Names()))
	if strings.HasPrefix(name, InlinePrefix) {
		detail = fmt.Sprintf("%q is an inline policy, which you can peek at, reset and override by its name; a check must bring its limit", clip(name))
	}
	if IsListenerLabel(name) {
		detail = fmt.Sprintf("%q labels a listener's counters and is no policy, so it has no check, peek, reset or override; for a Redis key, use GET or DEL", clip(name))
	}
	return &InputError{Field: "policy", Detail: detail, Unknown: true}
}

// ErrMaybeApplied matches the error of a refused check, a settlement, an adjustment or a reset that may have changed
// a durable count nevertheless. Repeat the call to remove the doubt, a check with the same ID. The node
// takes back the charge of a check that is not repeated.
var ErrMaybeApplied = limiter.ErrMaybeApplied

// ErrOverloaded matches the error of a check that an overloaded node could not start in time. Nothing was
// charged. The check is denied, unless its failure mode is [Allow].
var ErrOverloaded = overload.ErrOverloaded
