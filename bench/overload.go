package main

import (
	"errors"
	"fmt"
	"time"
)

// overloadConnections bounds the requests in flight. It makes the queue inside the nodes about
// as long as cluster.deadline, or longer.
const overloadConnections = 3072

// settleTime lets the nodes reconcile after a flood, which would otherwise lower the next peak.
const settleTime = 500 * time.Millisecond

// The figures of overload.
const (
	peakRun         = "Murmurate, peak"
	overloadRun     = "Murmurate, overload"
	sustainedRun    = "Murmurate, sustained overload"
	peakConnections = "Overload: connections at the peak"
	overloadRatio   = "Completed checks at twice the peak load / peak"
	overloadByOwner = "Overload: checks not from a share / peak"
	overloadRefused = "Overload: checks refused"
	overloadStandby = "Overload: checks decided by a standby"
	overloadLost    = "Overload: times that a node lost a peer"
	overloadGrowth  = "Overload: memory in the last third / in the first"
	overloadMemory  = "Overload: resident MiB, each second"
	overloadRates   = "Overload: checks, each second"
)

// overload offers three nodes twice as many checks as they can answer: in short rounds that
// alternate with the peak, and then without a pause.
func (l *lab) overload() error {
	s, err := l.system(threeNodes)
	if err != nil {
		return err
	}
	if err := l.fill(s, uniformKeys); err != nil { // so that new keys do not add memory
		return err
	}
	peak, offered, err := l.findPeak(s)
	if err != nil {
		return err
	}
	g, err := l.newGenerator(single, s.http, nil, overloadConnections)
	if err != nil {
		return err
	}
	offered *= 2
	refused := 0
	flood := &session{overloadRun, s, func(length time.Duration) (tally, error) {
		t, err := g.run(schedule{length: length, rate: offered})
		refused += t.refused
		return t, err
	}}
	if _, err := g.run(schedule{length: patience, requests: overloadConnections}); err != nil { // uses each connection once
		return err
	}
	if l.profiles != "" {
		return l.profile(flood)
	}
	for range l.rounds {
		time.Sleep(settleTime)
		before, err := l.measure(peak, l.length)
		if err != nil {
			return err
		}
		offered = 2 * before.rate()
		got, err := l.measure(flood, 3*l.length)
		if err != nil {
			return err
		}
		l.figures.addRun(peakRun, before)
		l.figures.addRun(overloadRun, got)
		l.figures.add(overloadRatio, got.rate()/before.rate())
		l.figures.add(overloadByOwner, got.exactRate()/before.rate())
	}
	offered = 2 * l.figures[peakRun+rate].median()
	if l.lastStart {
		if err := l.sustain(flood, g, max(3, l.starts*l.rounds)); err != nil {
			return err
		}
	}
	lost, err1 := s.metric("murmurate_cluster_members_lost_total", "")
	standby, err2 := s.metric("murmurate_decisions_total", `source="standby"`)
	l.figures.add(overloadRefused, float64(refused))
	l.figures.add(overloadLost, lost)
	l.figures.add(overloadStandby, standby)
	return errors.Join(err1, err2)
}

// findPeak returns the closed loop whose number of connections gives the highest rate, and that
// rate. Checks from a share do not count: a load that causes them is not sustainable.
func (l *lab) findPeak(s *system) (*session, float64, error) {
	counts := []int{32, 128, 512}
	sessions := make([]*session, len(counts))
	rates := make([]series, len(counts))
	for i, n := range counts {
		g, err := l.newGenerator(single, s.http, nil, n)
		if err != nil {
			return nil, 0, err
		}
		sessions[i] = &session{peakRun, s, g.saturate}
	}
	for range min(l.rounds, 2) {
		for i := range sessions {
			got, err := l.measure(sessions[i], l.length)
			if err != nil {
				return nil, 0, fmt.Errorf("%d connections: %w", counts[i], err)
			}
			rates[i] = append(rates[i], got.exactRate())
		}
	}
	best := 0
	for i := range rates {
		if rates[i].median() > rates[best].median() {
			best = i
		}
	}
	l.figures.add(peakConnections, float64(counts[best]))
	return sessions[best], rates[best].median(), nil
}

// sustain makes one long run, and samples the nodes' memory and g's progress each second.
func (l *lab) sustain(flood *session, g *generator, seconds int) error {
	var memory, rates series
	sampled := make(chan error)
	go func() {
		ticks := time.Tick(time.Second)
		for last := g.admitted.Load(); len(memory) < seconds; {
			<-ticks
			used, err := usageOf(flood.system.processes...)
			if err != nil {
				sampled <- err
				return
			}
			now := g.admitted.Load()
			memory = append(memory, float64(used.resident)/(1<<20))
			rates = append(rates, float64(now-last))
			last = now
		}
		sampled <- nil
	}()
	got, err := l.measure(flood, time.Duration(seconds)*time.Second)
	if err := errors.Join(err, <-sampled); err != nil {
		return err
	}
	l.figures.addRun(sustainedRun, got)
	l.figures[overloadMemory] = memory
	l.figures[overloadRates] = rates
	l.figures.add(overloadGrowth, memory[seconds-seconds/3:].sum()/memory[:seconds/3].sum())
	return nil
}
