package replay

import (
	"slices"
	"testing"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
)

func TestPricesComeFromTheLog(t *testing.T) {
	t.Parallel()
	const (
		budget = `policies: [{name: p, limits: [{algorithm: quota, rate: 0.001/lifetime, unit: usd}]`
		prices = `, prices: {by: "attr:model", per: 1M, sets: [{name: small, costs: {input: 0.15}}]}`
	)
	record := get(0, 1, "/")
	record.Attrs = []accesslog.Field{{Name: "model", Value: "small"}, {Name: "used", Value: "700"}}
	records := slices.Repeat([]accesslog.Record{record}, 12)
	for i := range records {
		records[i].Time = noon.AddDate(i, 0, 0)
	}

	r := run(t, records, budget+prices+`, cost: {named: [{name: input, attr: used}]}}]`)
	equal(t, "admitted", r.Admitted, 1000/105)
	equal(t, "definition", r.Policies[0].Limits[0].Definition, "0.001 USD/lifetime, quota")
	wantWarning(t, r, "")
	wantWarning(t, run(t, records, budget+prices+`}]`), "the log does not give input")
	wantWarning(t, run(t, records, budget+`}]`), "limit p was charged nothing")
}

func TestSoftLimitFollowsTheBillingDay(t *testing.T) {
	t.Parallel()
	var records []accesslog.Record
	for i := range 6 { // March 3 to 8
		record := get(i*day, 1, "/")
		record.Attrs = []accesslog.Field{{Name: "day", Value: "6"}}
		records = append(records, record)
	}
	r := run(t, records, `policies: [{name: p, limits: [{algorithm: quota, rate: 2/month, soft: true, anchor_from: "attr:day"}]}]`)
	equal(t, "admitted", r.Admitted, 6)
	equal(t, "notes", r.Policies[0].Notes(), "2 over a soft limit")
}

func TestCoveredRequestsCountOnlyIfDenied(t *testing.T) {
	t.Parallel()
	page := func(second int, host byte) accesslog.Record { return get(second, host, "/", "X-Site", "shop") }
	r := run(t, []accesslog.Record{
		page(0, 1), get(1, 1, "/.env"), get(1, 1, "/.env"), page(30, 1), page(30, 2), get(30, 1, "/"), page(62, 1),
		get(70, 1, "/.env"), get(70, 1, "/.env"), page(600, 1), page(671, 1),
	}, `policies: [{name: p, match: {path: /.env}, limits: [{algorithm: sliding_log, rate: 1/s}],
  cooldown: {for: [1min, 10min], covers: {header: [{name: X-Site, value: shop}]}}}]`)
	p := r.Policies[0]
	equal(t, "matched, admitted, denied and covered", [...]int64{p.Matched, p.Admitted, p.Denied, p.Covered}, [...]int64{6, 2, 4, 2})
	equal(t, "unmatched", r.Unmatched, 5)
	equal(t, "denials of the client", r.Top[0].Denied, 4)
}
