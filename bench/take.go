package main

import (
	"errors"
	"math/rand/v2"
	"time"

	"golang.org/x/sys/unix"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// The figures of the counter table.
const (
	takeHot    = "Take of one hot key: ns"
	takeMany   = "Take among a million keys: ns"
	memoryRead = "One memory read: ns"
	takeRatio  = "Take among a million keys / (hot take + one memory read)"
)

// takesPerRun takes some tens of milliseconds.
const takesPerRun = 1 << 17

// take times a single node's table of a million token buckets in this process.
func (l *lab) take() error {
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // no secret
	keys := make([]limiter.Subject, manyKeys)
	for i := range keys {
		keys[i] = limiter.Subject{Hi: random.Uint64(), Lo: random.Uint64()}
	}
	// No bucket refills, and so none expires, in the time that the takes simulate.
	limit := &limiter.Limit{Name: "bench", Algorithm: limiter.TokenBucket, Count: 1000, Period: 24 * time.Hour}
	table := limiter.NewNodeTable(limiter.TableOptions{Partitions: ring.Partitions})
	now := time.Now().UnixNano()
	call := limiter.Call{Charges: []limiter.Charge{{Limit: limit, Tag: limit.Tag(), Cost: 1, Group: limiter.Group(limit.Name)}}}
	results := make([]limiter.Result, 1)
	var failed error
	takeEach := func(order []limiter.Subject) {
		for _, call.Subject = range order {
			now += 100
			if err := table.Do(limiter.At(now), &call, results); err != nil {
				failed = err
			}
		}
	}
	takeEach(keys)

	// Each cache line names the next, so that a read has to wait for the one before.
	lines := make([][8]int, manyKeys)
	cycle := random.Perm(manyKeys)
	at := 0
	for i, line := range cycle {
		lines[line][0] = cycle[(i+1)%manyKeys]
	}
	hot := make([]limiter.Subject, takesPerRun)
	uniform := make([]limiter.Subject, takesPerRun)
	for range 3 * l.rounds {
		for i := range uniform {
			hot[i] = keys[0]
			uniform[i] = keys[random.IntN(manyKeys)]
		}
		one := nanosPer(takesPerRun, func() { takeEach(hot) })
		many := nanosPer(takesPerRun, func() { takeEach(uniform) })
		read := nanosPer(takesPerRun, func() {
			for range takesPerRun {
				at = lines[at][0]
			}
		})
		if err := errors.Join(failed, l.ctx.Err()); err != nil {
			return err
		}
		l.figures.add(takeHot, one)
		l.figures.add(takeMany, many)
		l.figures.add(memoryRead, read)
		l.figures.add(takeRatio, many/(one+read))
	}
	return nil
}

// nanosPer returns the CPU time of this process for each of the n operations that do performs.
func nanosPer(n int, do func()) float64 {
	var before, after unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &before) // this clock always exists
	do()
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &after)
	return float64(after.Nano()-before.Nano()) / float64(n)
}
