package main

import (
	"bufio"
	"fmt"
	"strings"
)

const (
	instances = 3
	// Latency is compared at these requests per second. Both sides must sustain them.
	embeddedRate = 2000
	serviceRate  = 1000
	fixedLoad    = ", fixed rate"
	embeddedP99  = "Three instances, p99 of embedded middleware / redis_rate and Redis"
	serviceP99   = "Three instances, three policies, p99 of embedded middleware / redis_rate and Redis"
)

var (
	embeddedVsRedis = comparison{
		"Three instances, embedded middleware / redis_rate and Redis",
		embeddedRun("Murmurate, three instances", 1),
		redisRateRun("redis_rate, three instances", 1),
	}
	serviceVsRedis = comparison{
		"Three instances, three policies, embedded middleware / redis_rate and Redis",
		embeddedRun("Murmurate, three instances, three policies", 3),
		redisRateRun("redis_rate, three instances, three policies", 3),
	}
)

func embeddedRun(name string, policies int) run {
	apps := nodes{count: instances, config: policiesConfig(policies), embedded: true}
	return run{name, &contender{apps.start}, appRequest{policies}.connect}
}

func redisRateRun(name string, policies int) run {
	start := func(l *lab) (*system, error) { return l.redisApps(policies) }
	return run{name, &contender{start}, appRequest{policies}.connect}
}

func (l *lab) embedded() error {
	return l.compareApps(embeddedVsRedis, appRequest{1}, embeddedRate, embeddedP99)
}

func (l *lab) service() error {
	return l.compareApps(serviceVsRedis, appRequest{3}, serviceRate, serviceP99)
}

// compareApps compares two ways to limit an application that has several instances.
func (l *lab) compareApps(c comparison, request appRequest, fixedRate float64, tailRatio string) error {
	if !l.only.MatchString(c.name) && !l.only.MatchString(tailRatio) {
		return nil
	}
	sides := []run{c.ours, c.baseline}
	for _, r := range sides {
		s, err := l.prepare(r)
		if err != nil {
			return err
		}
		// An instance gets few requests a second, so it needs a longer warm-up than a daemon.
		if _, err := s.drive(18 * l.length); err != nil {
			return err
		}
	}
	if err := comparing(c)(l); err != nil || l.profiles != "" || !l.only.MatchString(tailRatio) {
		return err
	}
	var tails [2]float64
	for i, r := range sides {
		s := l.systems[r.contender]
		if err := l.latencyAt(r.name+fixedLoad, fixedRate, request, s.apps, nil); err != nil {
			return err
		}
		tails[i] = l.figures[r.name+fixedLoad+p99].median()
		if err := s.kill(); err != nil { // or the nodes' heartbeats would delay the baseline
			return err
		}
	}
	l.figures.add(tailRatio, tails[0]/tails[1])
	return nil
}

// redisApps starts one Redis, and the instances that share it.
func (l *lab) redisApps(policies int) (*system, error) {
	program, err := l.program(".", "./app")
	if err != nil {
		return nil, err
	}
	s, err := l.redisServer()
	if err != nil {
		return nil, err
	}
	s.apps, err = l.addresses(1, instances)
	if err != nil {
		return nil, err
	}
	headers := strings.Join(keyHeaders[:policies], ",")
	for _, addr := range s.apps {
		if err := s.add(l, nil, program, "-listen", addr, "-redis", s.other, "-headers", headers, "-count", fmt.Sprint(limitCount), "-period", limitPeriod.String()); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// appRequest is the protocol of the application's clients, with a header for each policy.
type appRequest struct{ policies int }

func (a appRequest) connect(l *lab, s *system) (driver, error) { return l.connectToApps(a, s) }

// connectToApps spreads a generator's connections over all instances of an application.
func (l *lab) connectToApps(p protocol, s *system) (driver, error) {
	for _, addr := range s.apps {
		if err := l.awaitPort(addr); err != nil {
			return nil, err
		}
	}
	g, err := l.newGenerator(p, s.apps, nil, connections)
	return g.saturate, err
}

func (a appRequest) appendRequest(b []byte, next func() int64) []byte {
	key := next()
	b = append(b, "GET /search?q=gopher HTTP/1.1\r\nHost: bench\r\n"...)
	for i, header := range keyHeaders[:a.policies] {
		b = append(append(b, header...), ": "...)
		b = append(appendKeyOf(b, i, key), "\r\n"...)
	}
	return append(b, "\r\n"...)
}

func (a appRequest) readAnswer(in *bufio.Reader) (tally, error) {
	r, err := readResponse(in)
	if err == nil && (!r.admitted() || r.policies != a.policies) {
		err = fmt.Errorf("not admitted by %d policies: status %d, %d policies: %.400s", a.policies, r.status, r.policies, r.body)
	}
	return tally{admitted: 1}, err
}
