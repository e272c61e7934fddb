package main

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The part of the demo that fills the dashboard's usage page.
const (
	demoPlanName = "plan"
	demoPlanRate = 10     // checks per second; few, because each is written to disk
	demoCent     = 10_000 // money is counted in millionths
	// demoPlanPeriod stands in for a month, so that a history builds up while the user watches.
	demoPlanPeriod = 15 * time.Second
)

// demoCustomers are the keys of the plan. The first are the busiest.
var demoCustomers = []string{
	"acme", "heron-labs", "kestrel", "plover-bank", "wren-studio", "finch-travel",
	"osprey", "lark-media", "tern-freight", "robin-health", "swift-parts", "dunlin",
}

// demoPlan is a soft budget, which the busiest customers exceed, and a monthly quota of requests.
// Only a node with a data directory can make them durable.
func demoPlan(durable bool) policy.Policy {
	plan := policy.Policy{
		Name:  demoPlanName,
		Match: policy.Match{Path: "/chat"},
		Key:   []string{"header:X-Api-Key"},
		Limits: []limiter.Limit{
			{
				Name: "spend", Algorithm: limiter.Quota, InMemory: !durable, Soft: true,
				Count: 500 * demoCent, Unit: limiter.Money, UnitName: "usd", Period: demoPlanPeriod,
			},
			{
				Name: "monthly", Algorithm: limiter.Quota, InMemory: !durable, Soft: true,
				Count: 1000, Period: 30 * 24 * time.Hour, Align: limiter.AlignCalendar, Calendar: limiter.Month,
			},
		},
	}
	if durable {
		plan.StoreKeys = true
		plan.KeepUsage = time.Hour
	}
	return plan
}

// samplePurchase returns a customer's next check, which costs up to 30 cents.
func samplePurchase() policy.Request {
	customer := demoCustomers[pick(1+pick(len(demoCustomers)))]
	costs := policy.Costs{}.WithAmount("usd", policy.Amount((1+pick(30))*demoCent))
	return policy.Request{
		Policy:     demoPlanName,
		Attributes: demoRequest{path: "/chat", apiKey: customer},
		Costs:      &costs,
	}
}
