package usage

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// row is a policy.UsageRow as its owner knows it.
type row struct {
	place
	hi                        uint64
	key, name, unit, currency string
	start, used, count        int64
	// unsettled is set if a receipt can still change the row.
	unsettled bool
}

func (r *row) append(b []byte) []byte {
	b = codec.AppendWords(b, r.hi, r.Lo, r.Tag, uint64(r.start), uint64(r.End))
	b = codec.AppendVarints(b, r.used, r.count)
	b = append(b, codec.FlagIf(r.unsettled, 1))
	for _, text := range [...]string{r.key, r.name, r.unit, r.currency} {
		b = binary.AppendUvarint(b, uint64(len(text)))
		b = append(b, text...)
	}
	return b
}

// read replaces r with the next row.
func (r *row) read(from *codec.Reader) {
	r.hi = from.Uint64()
	r.Lo = from.Uint64()
	r.Tag = from.Uint64()
	r.start = int64(from.Uint64())
	r.End = int64(from.Uint64())
	r.used = from.Varint()
	r.count = from.Varint()
	r.unsettled = from.Uint8() != 0
	for _, text := range [...]*string{&r.key, &r.name, &r.unit, &r.currency} {
		// Most texts are those of the row before, and need no allocation.
		if next := from.Take(from.Uvarint()); string(next) != *text {
			*text = string(next)
		}
	}
}

// public returns r for a caller. No call is pending whose check was made before horizon.
func (r *row) public(horizon int64) policy.UsageRow {
	public := policy.UsageRow{
		Key: r.key, Fingerprint: limiter.Subject{Hi: r.hi, Lo: r.Lo}, Name: r.name, Unit: r.unit, Currency: r.currency,
		Limit: r.count, Used: r.used, Excess: max(r.used-r.count, 0), Final: r.End <= horizon && !r.unsettled,
	}
	if r.End != limiter.LifetimeEnd {
		public.Start = time.Unix(0, r.start).UTC()
		public.End = time.Unix(0, r.End).UTC()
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
			return cmp.Or(cmp.Compare(b.used, a.used), a.compare(b.place))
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
