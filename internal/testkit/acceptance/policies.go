package acceptance

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Limit is the count of every policy but [Login].
const Limit = 100

// The policies of the scenarios. Real processes read policies with the same names and counts from
// a configuration file.
var (
	Daily  = policyOf("daily", limiter.Limit{Algorithm: limiter.FixedWindow, Count: Limit, Period: 24 * time.Hour, Align: limiter.AlignFirst})
	Hourly = policyOf("hourly", limiter.Limit{Algorithm: limiter.FixedWindow, Count: Limit, Period: time.Hour})
	Login  = policyOf("login", limiter.Limit{Algorithm: limiter.SlidingLog, Count: 5, Period: time.Minute})
	Quota  = policyOf("quota", limiter.Limit{Algorithm: limiter.Quota, Count: Limit, Period: 30 * 24 * time.Hour, Durable: true})
)

func policyOf(name string, l limiter.Limit) policy.Policy {
	return policy.Policy{Name: name, Limits: []limiter.Limit{l}}
}
