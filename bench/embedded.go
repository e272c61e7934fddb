package main

import "fmt"

const (
	instances = 3
	// embeddedRate is the requests per second at which latency is compared. Both sides must sustain it.
	embeddedRate = 2000
	fixedLoad    = ", fixed rate"
	embeddedP99  = "Three instances, p99 of embedded middleware / redis_rate and Redis"
)

var embeddedVsRedis = comparison{
	"Three instances, embedded middleware / redis_rate and Redis",
	run{"Murmurate, three instances", &contender{nodes{count: instances, config: apiKeyConfig, embedded: true}.start}, overApps},
	run{"redis_rate, three instances", &contender{(*lab).redisApps}, overApps},
}

// embedded compares two ways to limit an application that has several instances.
func (l *lab) embedded() error {
	sides := []run{embeddedVsRedis.ours, embeddedVsRedis.baseline}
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
	if err := comparing(embeddedVsRedis)(l); err != nil || l.profiles != "" || !l.only.MatchString(embeddedP99) {
		return err
	}
	var tails [2]float64
	for i, r := range sides {
		s := l.systems[r.contender]
		if err := l.latencyAt(r.name+fixedLoad, embeddedRate, appRequest{}, s.apps, nil); err != nil {
			return err
		}
		tails[i] = l.figures[r.name+fixedLoad+p99].median()
		if err := s.kill(); err != nil { // or the nodes' heartbeats would delay the baseline
			return err
		}
	}
	l.figures.add(embeddedP99, tails[0]/tails[1])
	return nil
}

// redisApps starts one Redis, and the instances that share it.
func (l *lab) redisApps() (*system, error) {
	program, err := l.program(".", "./app")
	if err != nil {
		return nil, err
	}
	s, err := l.redisServer()
	if err != nil {
		return nil, err
	}
	if s.apps, err = l.addresses(1, instances); err != nil {
		return nil, err
	}
	for _, addr := range s.apps {
		if err := s.add(l, nil, program, "-listen", addr, "-redis", s.other, "-count", fmt.Sprint(limitCount), "-period", limitPeriod.String()); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// overApps spreads a generator's connections over all instances of an application.
func overApps(l *lab, s *system) (driver, error) {
	for _, addr := range s.apps {
		if err := l.awaitPort(addr); err != nil {
			return nil, err
		}
	}
	g, err := l.newGenerator(appRequest{}, s.apps, nil, connections)
	return g.saturate, err
}

// appRequest is the protocol of the application's clients. Its answers have the headers of /gateway.
type appRequest struct{ gateway }

func (appRequest) appendRequest(b []byte, next func() int64) []byte {
	b = append(b, "GET /search?q=gopher HTTP/1.1\r\nHost: bench\r\nX-Api-Key: "...)
	return append(appendKey(b, next()), "\r\n\r\n"...)
}
