package usage

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// row is a policy.UsageRow as its owner knows it.
type row struct {
	*terms
	fingerprint  limiter.Subject
	key          string
	used, excess int64
}

// terms is the part of a row that many keys have in common.
type terms struct {
	tag                  uint64
	name, unit, currency string
	tier                 string
	start, end, count    int64
	// unsettled is set if a receipt can still change the row.
	unsettled bool
}

func (r *row) place() place { return place{Lo: r.fingerprint.Lo, Tag: r.tag, End: r.end} }

// beyondCount is the excess of most rows. It is higher than that if the limit was lowered during the period.
func (r *row) beyondCount() int64 { return max(r.used-r.count, 0) }

// id returns the ID of r, which is a row of the given Scope.Policy.
func (r *row) id(policyHash uint64) ledger.RowID {
	a := ledger.Account{Policy: policyHash, Fingerprint: r.fingerprint, Tag: r.tag}
	return a.RowID(r.end)
}

// public returns r for a caller. No call is pending whose check was made before horizon.
func (r *row) public(horizon int64) policy.UsageRow {
	public := policy.UsageRow{
		Key: r.key, Fingerprint: r.fingerprint, Tier: r.tier, Name: r.name, Unit: r.unit, Currency: r.currency,
		Limit: r.count, Used: r.used, Excess: r.excess, Final: r.end <= horizon && !r.unsettled,
	}
	if r.end != limiter.LifetimeEnd {
		public.Start = time.Unix(0, r.start).UTC()
		public.End = time.Unix(0, r.end).UTC()
	}
	return public
}

// firstRows returns the first n rows in an order of policy.UsageQuery.Sort.
func firstRows(rows []row, order string, n int) []row {
	if order != "" {
		slices.SortFunc(rows, func(a, b row) int {
			if byRank := cmp.Compare(b.rank(order), a.rank(order)); byRank != 0 {
				return byRank
			}
			return cmp.Or(cmp.Compare(b.used, a.used), a.place().compare(b.place()))
		})
	}
	return rows[:min(len(rows), n)]
}

func (r *row) rank(order string) float64 {
	if order == policy.SortByPercent {
		return float64(r.used) / float64(r.count) // infinite for a count of 0
	}
	return float64(r.used)
}
