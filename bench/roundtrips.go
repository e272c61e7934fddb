package main

import (
	"fmt"
	"time"
)

const (
	// peerDelay is added to each direction between nodes. It is long enough to hide the time of their work.
	peerDelay = 10 * time.Millisecond

	delayedOne   = "Delayed peers, one policy: p95 ms"
	delayedThree = "Delayed peers, three policies: p95 ms"
	roundTrips   = "Round trips of a check with three policies"
)

// roundTrips compares the latency of three policies with that of one, which takes one round trip.
// It uses the 95th percentile, because the median check finds one of its three owners in its own node.
func (l *lab) roundTrips() error {
	if l.profiles != "" || !l.only.MatchString(roundTrips) {
		return nil
	}
	s, err := nodes{count: 3, config: policiesConfig(3), delay: peerDelay}.start(l)
	if err != nil {
		return err
	}
	one, err := l.slowChecks(s, single)
	if err != nil {
		return err
	}
	if added := 2 * peerDelay.Seconds() * 1000; one < added {
		return fmt.Errorf("a forwarded check took %.1f ms, so it missed the delay of %v ms", one, added)
	}
	three, err := l.slowChecks(s, described{3})
	if err != nil {
		return err
	}
	l.figures.add(delayedOne, one)
	l.figures.add(delayedThree, three)
	l.figures.add(roundTrips, three/one)
	return nil
}

// slowChecks returns the 95th percentile of the latency under a light load, in milliseconds.
func (l *lab) slowChecks(s *system, p protocol) (float64, error) {
	const perSecond, warmUp, requests = 250, 50, 200
	g, err := l.newGenerator(p, s.http[:1], nil, connections)
	if err != nil {
		return 0, err
	}
	var times []time.Duration
	observe := func(d time.Duration) { times = append(times, d) }
	got, err := g.run(schedule{length: patience, requests: warmUp + requests, rate: perSecond, observe: observe})
	if err != nil {
		return 0, err
	}
	if got != (tally{admitted: warmUp + requests}) {
		return 0, fmt.Errorf("the owners did not decide every check: %+v", got)
	}
	return percentile(times[warmUp:], 95), nil
}
