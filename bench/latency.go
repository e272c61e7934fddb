package main

import (
	"crypto/tls"
	"fmt"
	"math"
	"slices"
	"time"
)

// latencyConnections is enough that an arrival waits for a connection only during a long stall.
const latencyConnections = 256

// The suffixes of the figures of latency.
const (
	arrivals = ": arrivals/s"
	p50      = ": p50 ms"
	p99      = ": p99 ms"
	p999     = ": p99.9 ms"
	halfLoad = ", half load"
)

var latencyRuns = []run{emptyRun, checkRun, clusterRun, tlsRun}

func (l *lab) latency() error {
	for _, r := range latencyRuns {
		if l.only.MatchString(r.name) {
			if err := l.latencyOf(r); err != nil {
				return fmt.Errorf("%s: %w", r.name, err)
			}
		}
		l.stopAll()
	}
	return nil
}

// latencyOf measures the peak, and then sends half of it at a fixed rate.
func (l *lab) latencyOf(r run) error {
	peak, err := l.prepare(r)
	if err != nil {
		return err
	}
	got, err := l.measure(peak, l.length)
	if err != nil {
		return err
	}
	return l.latencyAt(r.name+halfLoad, got.rate()/2, single, peak.system.http[:1], peak.system.tls)
}

// latencyAt sends requests at a fixed rate, and records the percentiles of their times.
func (l *lab) latencyAt(name string, rate float64, p protocol, addrs []string, config *tls.Config) error {
	g, err := l.newGenerator(p, addrs, config, latencyConnections)
	if err != nil {
		return err
	}
	if _, err := g.run(schedule{length: patience, requests: latencyConnections, rate: rate}); err != nil { // uses each connection once
		return err
	}
	requests := int(math.Ceil(rate * float64(l.rounds) * l.length.Seconds()))
	times := make([]time.Duration, 0, requests)
	// Every arrival is sent, however late, or a stall would hide the requests that it delayed.
	t, err := g.run(schedule{length: math.MaxInt64, requests: requests, rate: rate, observe: func(d time.Duration) { times = append(times, d) }})
	if err != nil {
		return err
	}
	if t.refused > 0 {
		return fmt.Errorf("%d checks were refused at %.0f a second", t.refused, rate)
	}
	l.figures.add(name+arrivals, rate)
	l.figures.add(name+p50, percentile(times, 50))
	l.figures.add(name+p99, percentile(times, 99))
	l.figures.add(name+p999, percentile(times, 99.9))
	l.figures.addTally(name, t)
	return nil
}

// percentile sorts times, and returns the p-th percentile in milliseconds.
func percentile(times []time.Duration, p float64) float64 {
	slices.Sort(times)
	return times[int(math.Ceil(p/100*float64(len(times))))-1].Seconds() * 1000
}
