package main

import (
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/load"
)

const (
	memoryKeys = 1_000_000
	// rest is how long a system is left alone before its memory is looked at again.
	rest = 5 * time.Second

	bytesFilled = ": resident bytes per key, just filled"
	bytesRested = ": resident bytes per key, 5 s later"
)

// memory fills a new node of each system. Those of the peers, which takes long, once.
func (l *lab) memory() error {
	fills := []run{{"gubernator", guberHTTP, grpcDoor, batchSize, nil}, {"Redis", redisRate, redisDoor, batchSize, nil}}
	for range l.rounds {
		fills = append(fills, run{ours, ours, batch.door, batchSize, nil})
	}
	for _, r := range fills {
		if err := l.fill(r); err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
	}
	return nil
}

func (l *lab) fill(r run) error {
	defer l.stopAll()
	s, err := systems[r.system](l)
	if err != nil {
		return err
	}
	filled, err := during(s.processes, func() error {
		o := load.Options{Callers: 8, Duration: patience, Calls: memoryKeys / batchSize}
		return l.drive(r, s, o, func(n int64) int64 { return n }).Err
	})
	if err != nil {
		return err
	}
	rested, err := idle(s.processes, rest)
	l.figures.add(r.name+bytesFilled, float64(filled.resident)/memoryKeys)
	l.figures.add(r.name+bytesRested, float64(filled.resident+rested.resident)/memoryKeys)
	return err
}

// idle is what processes take while they are left alone.
func idle(processes []process, d time.Duration) (usage, error) {
	return during(processes, func() error {
		time.Sleep(d)
		return nil
	})
}
