package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/load"
)

const (
	connections = 32
	uniformKeys = 100_000
	batchSize   = 100
	// quietKeys are enough for none to be used up.
	quietKeys = 200
)

// The runs, by the names that they have on the page.
const (
	floor          = "trivial handler"
	ours           = "Murmurate"
	redisRate      = "redis_rate"
	guberHTTP      = "gubernator, HTTP"
	guberGRPC      = "gubernator, gRPC"
	ours3          = "3 Murmurate"
	guber3         = "3 gubernator, gRPC"
	oursBatch      = "Murmurate, batch"
	guberBatch     = "gubernator, gRPC, batch"
	ours3Batch     = "3 Murmurate, batch"
	guber3Batch    = "3 gubernator, gRPC, batch"
	oursLocal      = "3 Murmurate, quiet, local"
	oursForwarded  = "3 Murmurate, quiet, forwarded"
	guberForwarded = "3 gubernator, gRPC, quiet, forwarded"
)

// What is measured of each.
const (
	rate = ": checks/s"
	p50  = ": p50 ms"
	p99  = ": p99 ms"
	cpu  = ": CPU-s per million"
)

// systems are those that runs ask, by the name of the first such run.
var systems = map[string]func(*lab) (*system, error){
	floor:     (*lab).trivial,
	redisRate: (*lab).redis,
	ours:      func(l *lab) (*system, error) { return l.murmurate(1) },
	ours3:     func(l *lab) (*system, error) { return l.murmurate(3) },
	guberHTTP: func(l *lab) (*system, error) { return l.gubernator(1) },
	guber3:    func(l *lab) (*system, error) { return l.gubernator(3) },
}

// run is one kind of load on one system.
type run struct {
	name, system string
	door         door
	size         int // checks in a call
	// quiet has one caller ask for such keys. Nil: many ask for any.
	quiet func(*system, int64) (bool, error)
}

var runs = []run{
	{floor, floor, single.door, 1, nil},
	{ours, ours, single.door, 1, nil},
	{ours3, ours3, single.door, 1, nil},
	{redisRate, redisRate, single.door, 1, nil},
	{guberHTTP, guberHTTP, guber.door, 1, nil},
	{guberGRPC, guberHTTP, grpcDoor, 1, nil},
	{guber3, guber3, grpcDoor, 1, nil},
	{oursBatch, ours, batch.door, batchSize, nil},
	{ours3Batch, ours3, batch.door, batchSize, nil},
	{guberBatch, guberHTTP, grpcDoor, batchSize, nil},
	{guber3Batch, guber3, grpcDoor, batchSize, nil},
	{oursLocal, ours3, single.door, 1, func(s *system, key int64) (bool, error) { return ownedByFirst(s, "default", key) }},
	{oursForwarded, ours3, single.door, 1, func(s *system, key int64) (bool, error) {
		local, err := ownedByFirst(s, "default", key)
		return !local, err
	}},
	{guberForwarded, guber3, grpcDoor, 1, forwardedByGubernator},
}

// checks has the runs take turns, after one round that warms up and does not count.
func (l *lab) checks() (err error) {
	chosen := slices.DeleteFunc(slices.Clone(runs), func(r run) bool { return !l.only.MatchString(r.name) })
	started := make(map[string]*system)
	for _, r := range chosen {
		if started[r.system] == nil {
			if started[r.system], err = systems[r.system](l); err != nil {
				return err
			}
		}
	}
	into := make(figures)
	for range 1 + l.rounds {
		for _, r := range chosen {
			if err := l.measure(r, started[r.system], into); err != nil {
				return fmt.Errorf("%s: %w", r.name, err)
			}
		}
		into = l.figures
	}
	return nil
}

func (l *lab) measure(r run, s *system, into figures) error {
	o, next := load.Options{Callers: connections, Duration: l.length}, func(int64) int64 { return rand.Int64N(uniformKeys) } //nolint:gosec // no secret
	if r.quiet != nil {
		keys, err := someKeys(quietKeys, func(key int64) (bool, error) { return r.quiet(s, key) })
		if err != nil {
			return err
		}
		o, next = load.Options{Callers: 1, Duration: l.length / 4}, func(n int64) int64 { return keys[n%quietKeys] }
	}
	var got *load.Result
	used, err := during(s.processes, func() error {
		got = l.drive(r, s, o, next)
		return got.Err
	})
	if err != nil {
		return err
	}
	checks := float64(got.Calls) * float64(r.size)
	into.add(r.name+rate, checks/got.Took.Seconds())
	into.add(r.name+p50, float64(got.Percentile(50))/float64(time.Millisecond))
	into.add(r.name+p99, float64(got.Percentile(99))/float64(time.Millisecond))
	into.add(r.name+cpu, used.cpu.Seconds()/checks*1e6)
	return nil
}

// drive puts load on s. key says that of the n-th check.
func (l *lab) drive(r run, s *system, o load.Options, key func(n int64) int64) *load.Result {
	ask, leave := r.door(s, o.Callers)
	defer leave()
	all := make([]int64, o.Callers*r.size)
	return load.Run(l.ctx, o, func(caller int, n int64) error {
		keys := all[caller*r.size:][:r.size]
		for i := range keys {
			keys[i] = key(n*int64(r.size) + int64(i))
		}
		return ask(caller, keys)
	})
}
