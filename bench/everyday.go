package main

import (
	"errors"
	"time"
)

// everydayRate is the requests per second at one instance or node. It is too low for calls to share a batch,
// so their cost is mostly that of waking up threads.
const everydayRate = 200

const wakeUpsEach = ": wake-ups per check"

var (
	everydayApps = &contender{nodes{count: instances, config: policiesConfig(1), embedded: true, secret: true}.start}
	// The figure of everydayVsRedis is the CPU time of its first run as a multiple of that of its second.
	everydayVsRedis = comparison{
		"Everyday traffic, embedded middleware / redis_rate and Redis",
		run{"Murmurate, three instances at 200 requests a second each", everydayApps, everydayRequests},
		run{"redis_rate, three instances at 200 requests a second each", embeddedVsRedis.baseline.contender, everydayRequests},
	}
	everydayQuotas = run{"Three nodes, 200 quota checks a second", threeQuotas, everydayChecks}
	everydaySlots  = run{"Three nodes, 100 slots a second", slotNodes, everydayLeases}
)

func everydayRequests(l *lab, s *system) (driver, error) {
	for _, addr := range s.apps {
		if err := l.awaitPort(addr); err != nil {
			return nil, err
		}
	}
	return l.atEverydayRate(appRequest{1}, s.apps)
}

func everydayChecks(l *lab, s *system) (driver, error) { return l.atEverydayRate(single, s.http[:1]) }

func everydayLeases(l *lab, s *system) (driver, error) {
	return l.atEverydayRate(leases("slots"), s.http[:1])
}

// atEverydayRate returns a driver that sends everydayRate requests a second to each address.
func (l *lab) atEverydayRate(p protocol, addrs []string) (driver, error) {
	const connectionsEach = 8
	g, err := l.newGenerator(p, addrs, nil, connectionsEach*len(addrs))
	return func(length time.Duration) (tally, error) {
		return g.run(schedule{length: length, rate: float64(everydayRate * len(addrs))})
	}, err
}

// everyday is the group that measures CPU time far below the peak.
func (l *lab) everyday() error {
	if l.only.MatchString(everydayVsRedis.name) {
		if err := l.compareCosts(everydayVsRedis); err != nil {
			return err
		}
		l.stopAll()
	}
	for _, r := range []run{everydayQuotas, everydaySlots} {
		if !l.only.MatchString(r.name) {
			continue
		}
		if err := l.measureCosts(r); err != nil {
			return err
		}
		l.stopAll()
	}
	return nil
}

// measureCosts makes r once in each round.
func (l *lab) measureCosts(r run) error {
	s, err := l.prepare(r)
	if err != nil {
		return err
	}
	if l.profiles != "" {
		return l.profile(s)
	}
	for range l.rounds {
		if _, err := l.costPerCheck(s); err != nil {
			return err
		}
	}
	return nil
}

// compareCosts makes the two runs of c in turns, and compares their CPU time.
func (l *lab) compareCosts(c comparison) error {
	ours, err1 := l.prepare(c.ours)
	baseline, err2 := l.prepare(c.baseline)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if l.profiles != "" {
		return l.profile(ours)
	}

	pair := [2]*session{ours, baseline}
	for round := range l.rounds {
		var micros [2]float64
		for _, i := range []int{round % 2, 1 - round%2} { // so that neither always goes first
			var err error
			micros[i], err = l.costPerCheck(pair[i])
			if err != nil {
				return err
			}
		}
		l.figures.add(c.name+cpu, micros[0]/micros[1])
	}
	return nil
}

// costPerCheck records what one check of a steady load costs, and returns its CPU time in microseconds.
func (l *lab) costPerCheck(s *session) (micros float64, err error) {
	before, err1 := wakeUps(s.system.processes)
	var sent tally
	used, err2 := during(s.system.processes, func() (err error) {
		sent, err = s.drive(7 * l.length) // by default over a second, so that it includes all periodic work
		return err
	})
	after, err3 := wakeUps(s.system.processes)
	if err := errors.Join(err1, err2, err3); err != nil {
		return 0, err
	}
	if sent.admitted == 0 {
		return 0, errors.New(s.name + ": no check was admitted")
	}

	admitted := float64(sent.admitted)
	micros = used.cpu.Seconds() * 1e6 / admitted
	l.figures.add(s.name+cpu, micros)
	l.figures.add(s.name+wakeUpsEach, float64(after-before)/admitted)
	if used.written > 0 {
		l.figures.add(s.name+written, float64(used.written)/admitted)
	}
	l.figures.addTally(s.name, sent)
	return micros, nil
}
