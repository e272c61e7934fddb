package middleware

import (
	"context"

	"github.com/murmurate/murmurate/policy"
)

// Checker decides requests. See httpapi.Checker.
type Checker interface {
	Check(ctx context.Context, r policy.Request) (policy.Decision, error)
	Policies() *policy.Set
}

// Acquirer is a [Checker] that grants leases. *murmurate.Node and *client.Client implement it.
type Acquirer interface {
	Acquire(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error)
	WaitAcquire(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error)
}

// admitter is a [Checker] whose Policies may be out of date, such as a *client.Client.
// It finds out itself whether a request needs a lease.
type admitter interface {
	Admit(ctx context.Context, r policy.Request) (policy.Lease, policy.Decision, error)
}

// Settler is a [Checker] that settles receipts. *murmurate.Node and *client.Client implement it.
type Settler interface {
	SettleSoon(receipt string, actual int64)
}

// CostsSettler is a [Settler] of named costs. *murmurate.Node and *client.Client implement it.
type CostsSettler interface {
	Settler
	SettleCostsSoon(receipt string, actual policy.Costs)
}

// backgroundUsageSettler is the part of a node that [ReportUsage] needs. *murmurate.Node and
// *client.Client implement it.
type backgroundUsageSettler interface {
	SettleUsageSoon(receipt string, s policy.Settlement)
}
