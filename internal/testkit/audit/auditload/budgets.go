package auditload

import (
	"math/big"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
)

// Policies are the items that the nodes' list of policies must have, in YAML. Only the limit of
// "team" is low enough to be reached. The nodes' other policies must not match these paths.
const Policies = `  - name: millions
    match: {path: /millions}
    key: [attr:customer]
    limits: [{algorithm: quota, rate: 5000000/24h, align: first}]
  - name: minutes
    match: {path: /minutes}
    key: [attr:customer]
    on_unreachable: share
    limits: [{algorithm: fixed_window, rate: 5000000/min, durable: true}]
  - name: dollars
    match: {path: /dollars}
    key: [attr:customer]
    limits: [{algorithm: quota, rate: 9000/24h, align: first, unit: usd}]
  - name: shared-dollars
    match: {path: /shared-dollars}
    key: [attr:customer]
    on_unreachable: share
    limits: [{algorithm: quota, rate: 9000/24h, align: first, unit: usd}]
  - name: member
    match: {path: /member}
    key: [attr:customer]
    limits: [{algorithm: quota, rate: 9000/24h, align: first, unit: usd}]
  - name: team
    match: {path: /member}
    key: [attr:customer]
    limits: [{algorithm: quota, rate: 12/lifetime, unit: usd}]
  - name: shared-member
    match: {path: /shared-member}
    key: [attr:customer]
    on_unreachable: share
    limits: [{algorithm: quota, rate: 9000/24h, align: first, unit: usd}]
  - name: shared-team
    match: {path: /shared-member}
    key: [attr:customer]
    on_unreachable: share
    limits: [{algorithm: quota, rate: 9000/lifetime, unit: usd}]
`

// Budget names the policies that one check charges.
type Budget struct {
	policies []string
	money    bool
	period   time.Duration // 0 if it outlasts a test
	// monthly is set for the budgets of [Billing], which have a second account: see [inNewPeriod].
	monthly bool
}

// The budgets of [Policies].
var (
	Millions         = Budget{policies: []string{"millions"}}
	SharedMinutes    = Budget{policies: []string{"minutes"}, period: time.Minute}
	Dollars          = Budget{policies: []string{"dollars"}, money: true}
	SharedDollars    = Budget{policies: []string{"shared-dollars"}, money: true}
	TwoBudgets       = Budget{policies: []string{"member", "team"}, money: true}
	TwoSharedBudgets = Budget{policies: []string{"shared-member", "shared-team"}, money: true}

	AllBudgets = []Budget{Millions, SharedMinutes, Dollars, SharedDollars, TwoBudgets, TwoSharedBudgets}
)

// object is a JSON object.
type object = map[string]any

func (b Budget) account(policy, key string) audit.Account {
	return audit.Account{Policy: policy, Limit: policy, Key: key, Period: b.period}
}

func (b Budget) amounts(key string, units int64) audit.Amounts {
	amounts := make(audit.Amounts)
	for _, policy := range b.policies {
		amounts[b.account(policy, key)] = units
		if b.monthly {
			amounts[inNewPeriod(b.account(policy, key))] = units
		}
	}
	return amounts
}

func (b Budget) maxCost() int64 {
	if b.money {
		return 1_000_000
	}
	return 1000
}

// costing returns the body of a check or settlement with only its cost.
func (b Budget) costing(units int64) object {
	if b.money {
		return object{"amounts": object{"usd": big.NewRat(units, 1e6).FloatString(6)}}
	}
	return object{"cost": units}
}

// selecting returns the body of a peek or reset.
func selecting(account audit.Account) object {
	return object{"policy": account.Policy, "attributes": object{"customer": account.Key}}
}
