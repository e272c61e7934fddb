package main

import (
	"context"
	"fmt"

	"github.com/go-redis/redis_rate/v10"
	"github.com/redis/go-redis/v9"

	"github.com/murmurate/murmurate/client"
)

// totalCPU is the suffix of the CPU time of a caller and its store together.
const totalCPU = ": CPU µs per check, with the store"

// The caller of the denials always uses one key, and the warm-up has spent its limit.
var (
	loneVsRedisRate = comparison{
		"Go client / redis_rate, one call at a time",
		run{"Go client, one call at a time", oneNode, loneCaller{goClientCheck, true}.connect},
		run{"redis_rate, one call at a time", oneRedis, loneCaller{redisRateCheck, true}.connect},
	}
	floodVsRedisRate = comparison{
		"Go client / redis_rate, denials of one key",
		run{"Go client, denials of one key", oneNode, loneCaller{goClientCheck, false}.connect},
		run{"redis_rate, denials of one key", oneRedis, loneCaller{redisRateCheck, false}.connect},
	}

	oneRedis = &contender{(*lab).redisServer}
)

// checkFunc charges a key, and reports whether that was admitted.
type checkFunc func(ctx context.Context, key string, cost int) (bool, error)

func goClientCheck(l *lab, s *system) (checkFunc, error) {
	c, err := client.New(client.Options{Addresses: s.http[:1]})
	if err != nil {
		return nil, err
	}
	l.cleanups = append(l.cleanups, func() { _ = c.Close(l.ctx) }) // no call is in flight
	return func(ctx context.Context, key string, cost int) (bool, error) {
		d, err := c.AllowN(ctx, "default", key, int64(cost))
		return d.Allowed, err
	}, nil
}

func redisRateCheck(l *lab, s *system) (checkFunc, error) {
	c := redis.NewClient(&redis.Options{Addr: s.other})
	l.cleanups = append(l.cleanups, func() { _ = c.Close() }) // no call is in flight
	limiter := redis_rate.NewLimiter(c)
	return func(ctx context.Context, key string, cost int) (bool, error) {
		got, err := limiter.AllowN(ctx, key, redis_rate.Limit{Rate: limitCount, Burst: limitCount, Period: limitPeriod}, cost)
		return err == nil && got.Allowed > 0, err
	}, nil
}

// loneCaller is one goroutine of this process, which makes one check after another.
type loneCaller struct {
	open     func(*lab, *system) (checkFunc, error)
	admitted bool // or else denied
}

func (c loneCaller) connect(l *lab, s *system) (driver, error) {
	check, err := c.open(l, s)
	if err != nil {
		return nil, err
	}
	key := func() string { return string(appendKey(nil, randomKey())) }
	if !c.admitted {
		key = func() string { return "flooding" }
		// Rounding in redis_rate can deny the last unit.
		for _, cost := range []int{limitCount - 1, 1} {
			if _, err := check(l.ctx, key(), cost); err != nil {
				return nil, err
			}
		}
	}
	return l.callers(1, 1, func(ctx context.Context) error {
		admitted, err := check(ctx, key(), 1)
		if err == nil && admitted != c.admitted {
			err = fmt.Errorf("admitted: %t, but want %t", admitted, c.admitted)
		}
		return err
	}), nil
}

// loneCallers compares the CPU time that a caller in Go and its store take together.
func (l *lab) loneCallers() error {
	return comparingBy(figures.addTotals, loneVsRedisRate, floodVsRedisRate)(l)
}

func (f figures) addTotals(c comparison, ours, baseline sample) {
	total := func(s sample) float64 { return s.microsPerCheck() + s.loadCPU.Seconds()*1e6/float64(s.admitted) }
	f.add(c.ours.name+totalCPU, total(ours))
	f.add(c.baseline.name+totalCPU, total(baseline))
	f.add(c.name+totalRatio, total(ours)/total(baseline))
}
