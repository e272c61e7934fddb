package httpapi

import (
	"context"
	"io"
	"time"

	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Node is what an [API] serves. Pass a *murmurate.Node, which documents the methods, or a type that embeds one.
//
// It is an interface for two reasons: package murmurate imports this one, and a caller whose token has a
// scope gets a Node that has only its policies. Methods may be added in any release.
type Node interface {
	Check(ctx context.Context, r policy.Request) (policy.Decision, error)
	CheckAllInto(ctx context.Context, old []policy.Outcome, rs []policy.Request) []policy.Outcome
	WaitCheck(ctx context.Context, r policy.Request) (policy.Decision, error)
	Pause(ctx context.Context, r policy.Request, length time.Duration) (policy.Decision, error)

	Settle(ctx context.Context, receipt string, actual int64) (policy.Decision, error)
	SettleCosts(ctx context.Context, receipt string, actual policy.Costs) (policy.Decision, error)
	SettleUsage(ctx context.Context, receipt string, s policy.Settlement) (policy.Decision, error)
	CheckReceipt(receipt string, scope *policy.Scope) error

	Grant(ctx context.Context, r policy.Request) (policy.Grant, error)
	Renew(ctx context.Context, lease string, ttl time.Duration) (policy.Grant, error)
	Release(ctx context.Context, lease string) (released bool, err error)
	CheckLease(lease string, scope *policy.Scope) error

	Policies() *policy.Set
	ClusterPolicies(ctx context.Context) (*policy.Set, []policy.MissingMember)
	InlinePolicies(ctx context.Context) []policy.Inline
	OverrideSilences(ctx context.Context) []policy.Silence

	PeekTarget(ctx context.Context, t policy.Target) (policy.Counters, error)
	ResetTarget(ctx context.Context, t policy.Target) (policy.Counters, error)
	ResetPolicy(policyName string) error
	Fingerprint(policyName, key string) (string, error)
	Why(ctx context.Context, t policy.Target) (policy.KeyReport, error)

	ListUsage(ctx context.Context, q policy.UsageQuery) (policy.UsagePage, error)
	Adjust(ctx context.Context, a policy.Adjustment) (policy.Decision, error)
	Erase(ctx context.Context, t policy.Target) (found bool, err error)

	Purge(ctx context.Context, origin limiter.Origin) (counters int, err error)
	Backup(ctx context.Context, w io.Writer) (backupfile.Summary, error)
	Restore(ctx context.Context, r io.Reader, o backupfile.RestoreOptions) (backupfile.RestoreReport, error)
	Doctor(ctx context.Context) doctor.Report
}

// Overrides manages the overrides that are set at run time. As for [Node], pass a *murmurate.Node, or a
// type that embeds one.
//
// If an error is policy.ErrInput or [ErrOverridesFull], nothing was changed. After any other error the
// result is unknown.
type Overrides interface {
	SetTargetOverride(t policy.Target, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error)
	TargetOverride(t policy.Target) (RuntimeOverride, bool, error)
	BaseOverride(t policy.Target) (policy.Override, bool, error)
	RemoveTargetOverride(t policy.Target) (bool, error)
	RemoveOverrideLayer(t policy.Target) (bool, error)
	ListOverrides(ctx context.Context, wanted func(policyName string) bool) []RuntimeOverride
}
