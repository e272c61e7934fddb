package policy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// Unreachable is the failure mode: what a check does when the owner of its key does not
// answer in time. The zero value is Local.
type Unreachable uint8

const (
	// Local counts against this node's share of the limit. For a policy with a durable
	// limit it means Deny.
	Local Unreachable = iota
	// Allow admits without counting.
	Allow
	// Deny denies the request.
	Deny
	// Share is Local, but also for durable limits. The node stores what it admits in its data
	// directory, and charges the owner later; if it cannot store it, Share means Deny.
	// A policy cannot have both Share and [Conserve]. If a request combines them, Share means Local.
	Share
)

var unreachableNames = []string{Local: "local", Allow: "allow", Deny: "deny", Share: "share"}

// ParseUnreachable returns the mode with the given configuration name.
func ParseUnreachable(name string) (Unreachable, bool) {
	i := slices.Index(unreachableNames, name)
	return Unreachable(max(i, 0)), i >= 0
}

// String returns the configuration name: "local", "allow", "deny" or "share".
func (u Unreachable) String() string {
	if int(u) < len(unreachableNames) {
		return unreachableNames[u]
	}
	return fmt.Sprintf("unreachable(%d)", uint8(u))
}

// Policy selects requests and says what they are charged. With only Name and
// Limits it applies to every request and limits the key that the check gives.
type Policy struct {
	// Name is [A-Za-z][A-Za-z0-9_.-]{0,63}, unique in its Set. It is the
	// namespace of the policy's counters.
	Name string
	// Match selects the requests that the policy applies to. It is ignored if a check
	// names the policy.
	Match Match
	// Key lists the parts of the key that identifies a client. Each entry is one or more
	// sources separated by "|", and the first that has a value is used. The sources are
	// ip, ip/BITS, header:NAME, cookie:NAME, query:NAME, path, path:NAME (a capture of
	// Match.Path), method, host, attr:NAME, jwt:CLAIM, body:FIELD, lower(SOURCE),
	// trim(SOURCE) and global (one counter for all requests). The client's address takes
	// the place of a missing value. Requests that lack that too share one counter, and so do all
	// without a value if the policy has a durable limit. If Key is empty, the check supplies the key.
	Key []string
	// RequireKey refuses a request that has no value for a part of its key, with
	// [ErrMissingKey], instead of counting it. It does
	// not affect exempt requests, CORS preflights or a policy in shadow.
	RequireKey bool
	// Limits are charged atomically: all or none. There must be at least one, and their
	// names must be unique. One limit may be unnamed; it takes the policy's name.
	Limits []limiter.Limit
	// Counts let requests supply the counts of some of Limits.
	Counts []CountFrom
	// Tiers give some requests other limits.
	Tiers Tiers
	// Overrides give some keys other limits, or none.
	Overrides []Override
	// Exempt selects requests that are never charged. Matching any one is enough.
	Exempt []Exemption
	// Cost sets the cost of a request whose check gives none. It must not exceed the
	// capacity of any limit with a nonzero count. The zero value means 1.
	Cost Cost
	// OnUnreachable is the failure mode.
	OnUnreachable Unreachable
	// OnCut selects the behavior during a network split.
	OnCut Cut
	// Shadow decides, counts and reports, but never denies.
	Shadow bool
	// Cooldown keeps denying a key for some time after a denial.
	Cooldown Cooldown
	// DenyStatus is the HTTP status of a denial, 400 to 599. 0 means QuotaDenyStatus if
	// the limit with the longest wait is a quota, and DefaultDenyStatus otherwise.
	DenyStatus int
	// Deny customizes the body and headers of a denial.
	Deny Denial
	// Anchors let requests supply the start of the periods of some of Limits.
	Anchors []AnchorFrom
	// Prices turn named costs into the amount that money limits are charged.
	Prices Prices
	// StoreKeys keeps each key's text with its durable counts, so that lists of usage can show it.
	// Otherwise nodes store and exchange only fingerprints.
	StoreKeys bool
	// KeepUsage is how long after its end a period of a durable limit can be listed. The previous
	// period always can. If it is 0, a policy with a soft or money limit keeps 400 days.
	KeepUsage time.Duration
	// Protect guards the policy's durable counts against mistakes. The node refuses to reset the whole
	// policy, and refuses any set of policies under which those counts would no longer apply, also at
	// its next start. The errors match [ErrProtected]. To make such a change, first apply the policy
	// without Protect. Each node enforces only its own setting. It needs a durable limit.
	Protect bool
	// StartOver allows one change that gives durable limits with usage new counters in this policy, so that
	// their keys start from zero. Copy its value from the error that matches [ErrNewCounter]. The value
	// fits only the key and the counters that the policy has after that change, so it allows no later one.
	StartOver string `json:"-"`
}

// ErrNewCounter matches the error of a change that would give a new counter to a durable limit with usage
// in an open period, such as a rename. Its text says how to keep the counts, and gives the [Policy.StartOver]
// that allows the change.
var ErrNewCounter = errors.New("a limit that is in use would get a new counter")

// ErrProtected matches the error of a change that [Policy.Protect] refuses.
var ErrProtected = errors.New("the policy is protected")

// DefaultDenyStatus is the HTTP status of denials, Too Many Requests
// (RFC 6585, section 4).
const DefaultDenyStatus = 429

// QuotaDenyStatus is the HTTP status of denials by a quota. It is Forbidden, because
// retrying soon does not help.
const QuotaDenyStatus = 403

// ValidName reports whether name can name a policy or a limit: it must be
// valid as a metric label, in JSON, and as a string and a token of
// structured header fields (RFC 9651).
func ValidName(name string) bool { return usertext.ValidName(name) }

// NameRule describes the names that [ValidName] accepts, for error messages.
const NameRule = usertext.NameRule

// Delays reports whether an admitted request may have to wait before it proceeds: the
// policy has a leaky bucket and is not in shadow mode.
func (p *Policy) Delays() bool {
	return !p.Shadow && slices.ContainsFunc(p.Limits, func(l limiter.Limit) bool { return l.Algorithm.Properties().Queues })
}

// Validate checks p. The error joins an [*InputError] for each problem, with the path of
// its field.
func (p *Policy) Validate() error {
	var errs []*InputError
	own := p.withDurableQuotas()
	compile(&own, collectErrors(&errs))
	return joinErrors(errs)
}

// collectErrors returns a reportFunc that appends InputErrors to list.
func collectErrors(list *[]*InputError) reportFunc {
	return func(field, format string, args ...any) {
		*list = append(*list, &InputError{Field: field, Detail: fmt.Sprintf(format, args...)})
	}
}

// indexed returns the path of a list's i-th element, such as "limits[2]".
func indexed(list string, i int) string { return list + "[" + strconv.Itoa(i) + "]" }

// validateBase validates the name, the limits, the failure modes and the denial settings.
func (p *Policy) validateBase(report reportFunc) {
	if !ValidName(p.Name) {
		report("name", "%s, got %q", NameRule, clip(p.Name))
	}
	if len(p.Limits) == 0 {
		report("limits", "a policy needs at least one limit")
	}
	if len(p.Limits) > limiter.MaxCharges {
		report("limits", "a policy has at most %d limits, got %d", limiter.MaxCharges, len(p.Limits))
	}
	if int(p.OnUnreachable) >= len(unreachableNames) {
		report("on_unreachable", "must be one of %s", strings.Join(unreachableNames, ", "))
	}
	if p.OnUnreachable == Share && p.OnCut == Conserve {
		report("on_unreachable", "share can exceed the limit, which on_cut: conserve forbids; remove one of the two")
	}
	if int(p.OnCut) >= len(cutNames) {
		report("on_cut", "must be one of %s", strings.Join(cutNames, ", "))
	}
	if s := p.DenyStatus; s != 0 && (s < 400 || s > 599) {
		report("deny_status", "must be an HTTP status from 400 to 599, got %d", s)
	}
	p.Deny.validate(report.under("deny"))
	p.Cooldown.validate(report.under("cooldown"))
	names := make(map[string]bool, len(p.Limits))
	counters := make(map[string]bool, len(p.Limits))
	for i := range p.Limits {
		l := &p.Limits[i]
		path := indexed("limits", i)
		name := p.limitName(l)
		counter := cmp.Or(l.Counter, name)
		switch {
		case l.Name != "" && !ValidName(l.Name):
			report(path+".name", "%s, got %q", NameRule, clip(l.Name))
		case names[name] && l.Name == "":
			report(path+".name", "is required: only one limit of a policy may be unnamed, and it is called by the policy's name")
		case names[name]:
			report(path+".name", "%q is already the name of another limit of this policy", name)
		case l.Counter != "" && !ValidName(l.Counter):
			report(path+".counter", "%s, got %q", NameRule, clip(l.Counter))
		case counters[counter]:
			report(path+".counter", "%q is already the counter of another limit of this policy: give this one another", counter)
		}
		names[name] = true
		counters[counter] = true
		validateLimit(l, report.under(path))
	}
}

// validateLimit reports each error of l.Validate under its field.
func validateLimit(l *limiter.Limit, report reportFunc) {
	for _, err := range limitErrors(l) {
		field, detail, _ := strings.Cut(err.Error(), ": ")
		report(field, "%s", detail)
	}
}

// joinErrors is errors.Join for InputErrors.
func joinErrors(inputErrs []*InputError) error {
	errs := make([]error, len(inputErrs))
	for i, e := range inputErrs {
		errs[i] = e
	}
	return errors.Join(errs...)
}

// splitErrors returns the errors that err joins, or err alone, or nil if err is nil.
func splitErrors(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	}
	if err == nil {
		return nil
	}
	return []error{err}
}

// defaultCost returns the cost of a request that gives none.
func (p *Policy) defaultCost() int64 { return max(p.Cost.Default, 1) }

// clip shortens user input for an error message.
func clip(s string) string { return usertext.Clip(s) }
