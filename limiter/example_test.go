package limiter_test

import (
	"fmt"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Limits other than rates are written as struct literals.
func ExampleLimit() {
	monthly := limiter.Limit{
		Algorithm: limiter.Quota,
		Count:     10_000,
		Align:     limiter.AlignCalendar,
		Calendar:  limiter.Month,
		Period:    30 * 24 * time.Hour, // the nominal length of a month
		Durable:   true,                // needs a node with a data directory
	}
	// The Period of a concurrency limit is the TTL of its leases.
	parallel := limiter.Limit{Algorithm: limiter.Concurrency, Count: 4, Period: limiter.DefaultTTL}
	fmt.Println(monthly.Validate(), parallel.Validate())

	parallel.Period = 0
	fmt.Println(parallel.Validate())
	// Output:
	// <nil> <nil>
	// ttl: must be 1ms to 24 hours
}
