package auditload

import (
	"fmt"
	"time"
)

// The monthly limits of each customer. Many customers reach them.
const (
	planRequests  = 800
	budgetDollars = 2
)

// Region is a group of customers whose billing days begin at the same time of day.
type Region struct {
	Name string
	// Midnight is the start of a day, in a time zone whose name the nodes know. It ends the
	// periods of the customers who are billed on that day.
	Midnight time.Time
}

// Policies returns the region's items for the nodes' list of policies, in YAML: a soft quota with
// stored keys, and a hard budget without.
func (r Region) Policies() string {
	return fmt.Sprintf(`  - name: plan-%[1]s
    match: {path: /plan-%[1]s}
    key: [attr:customer]
    store_keys: true
    limits: [{algorithm: quota, rate: %[3]d/month, soft: true, anchor_from: "attr:billing_day", timezone: %[2]s}]
  - name: budget-%[1]s
    match: {path: /budget-%[1]s}
    key: [attr:customer]
    limits: [{algorithm: quota, rate: %[4]d/month, unit: usd, anchor_from: "attr:billing_day", timezone: %[2]s}]
`, r.Name, r.Midnight.Location(), planRequests, budgetDollars)
}

// period is a billing period, in Unix seconds.
type period struct{ start, end int64 }

// periods returns a billing day's periods just before and after r.Midnight. For most days they are the same.
func (r Region) periods(billingDay int) (before, after period) {
	return periodAt(r.Midnight.AddDate(0, 0, -1), billingDay), periodAt(r.Midnight, billingDay)
}

// periodAt walks through the calendar from a midnight, so that it shares no arithmetic with the product.
func periodAt(midnight time.Time, billingDay int) period {
	isBilled := func(day time.Time) bool {
		isLastOfMonth := day.AddDate(0, 0, 1).Day() == 1
		return day.Day() == billingDay || (isLastOfMonth && day.Day() < billingDay)
	}
	start := midnight
	for !isBilled(start) {
		start = start.AddDate(0, 0, -1)
	}
	end := midnight.AddDate(0, 0, 1)
	for !isBilled(end) {
		end = end.AddDate(0, 0, 1)
	}
	return period{start.Unix(), end.Unix()}
}
