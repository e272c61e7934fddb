package main

import (
	"fmt"
	"time"
)

const (
	manyKeys    = 1_000_000
	bytesPerKey = "Bytes per key"
)

// memory fills a new node, and measures how much its resident memory grows.
func (l *lab) memory() error {
	s, err := l.system(oneNode)
	if err != nil {
		return err
	}
	filled, err := during(s.processes, func() error { return l.fill(s, manyKeys) })
	l.figures.add(bytesPerKey, float64(filled.resident)/manyKeys)
	return err
}

// fill checks each of the first n keys once.
func (l *lab) fill(s *system, n int) error {
	g, err := l.newGenerator(batch, s.http[:1], s.tls, 8)
	if err != nil {
		return err
	}
	key := int64(-1)
	g.nextKey = func() int64 { key++; return key }
	got, err := g.run(schedule{length: 3 * time.Minute, requests: n / batchSize})
	if err == nil && got.admitted != n {
		err = fmt.Errorf("only %d of %d keys were filled", got.admitted, n)
	}
	return err
}
