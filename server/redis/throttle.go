package redis

import (
	"math"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// errCell begins every error of redis-cell.
const errCell protocol.Failure = "Cell error: Store error: "

// throttle handles CL.THROTTLE key max_burst count period [quantity].
func throttle(c *call, args []string) protocol.Failure {
	if len(args) != 5 && len(args) != 6 {
		return errCell + "Usage: cl.throttle <key> <max_burst> <count per period> <period> [<quantity>]"
	}
	numbers := [4]int64{3: 1}
	for i, arg := range args[2:] {
		var err error
		numbers[i], err = strconv.ParseInt(arg, 10, 64)
		if err != nil {
			return errCell + "Couldn't parse as integer: " + protocol.Failure(protocol.Clip(arg))
		}
	}
	burst := numbers[0]
	count := numbers[1]
	quantity := numbers[3]
	period, periodFits := multiply(numbers[2], int64(time.Second))
	if count == 0 || period/count == 0 {
		return errCell + "Zero rates are not supported"
	}
	interval := period / count
	tolerance, toleranceFits := multiply(burst+1, interval)
	if !periodFits || !toleranceFits || burst == math.MaxInt64 || tolerance > maxRefill {
		return errCell + "Out of range: the period or the time to refill the bucket is over 200 years"
	}
	cost, _ := multiply(quantity, interval)
	c.interval = interval
	return c.apply(keyspace.CounterOp{Kind: keyspace.OpThrottle, Value: cost, Max: tolerance}, replyThrottle)
}

// maxRefill keeps a throttle's time within int64 as Unix ns.
const maxRefill = int64(200 * 365 * 24 * time.Hour)

func replyThrottle(c *call) protocol.Failure {
	interval := c.interval
	cost := c.Value
	tolerance := c.Max
	debt := c.Result.Value
	limited := int64(0)
	retry := int64(-1)
	if !c.Result.Applied {
		limited = 1
		c.denied = true
		if cost <= tolerance {
			retry = cellSeconds(debt - (tolerance - cost))
		}
	}
	var remaining int64
	if debt < tolerance {
		remaining = (tolerance - debt) / interval
	}
	c.out.Integers(limited, tolerance/interval, remaining, retry, cellSeconds(debt))
	return ""
}

// cellSeconds rounds ns up to seconds, ignoring fractions below a millisecond.
func cellSeconds(ns int64) int64 { return (ns/int64(time.Millisecond) + 999) / 1000 }

// multiply returns a×b, or the end of int64 that the product passes.
func multiply(a, b int64) (product int64, exact bool) {
	product = a * b
	switch {
	case 0 <= min(a, b) && max(a, b) <= math.MaxInt32: // the usual case needs no division
		return product, true
	case b == 0 || (product/b == a && (a != math.MinInt64 || b != -1)):
		return product, true
	case (a < 0) != (b < 0):
		return math.MinInt64, false
	}
	return math.MaxInt64, false
}
