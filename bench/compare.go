package main

import (
	"fmt"
	"os"
	"time"
)

// The suffixes of a run's figures.
const (
	rate       = ": checks/s"
	cpu        = ": CPU µs per check"
	serverBusy = ": server % busy"
	loadBusy   = ": load % busy"
	written    = ": bytes written per check"
	refusals   = ": checks refused"
	checks     = ": checks"
	shares     = ": checks from a share"
)

// perCPU is the suffix of a comparison by checks per second of the servers' CPU time.
const perCPU = ": per CPU time"

// settle is the pause after a run, in which its server finishes replicating.
const settle = 60 * time.Millisecond

// tally counts checks by their outcome.
type tally struct {
	admitted int
	shares   int // those of admitted that a node decided from its share of the limit
	refused  int // with status 503
}

func (t *tally) add(u tally) {
	t.admitted += u.admitted
	t.shares += u.shares
	t.refused += u.refused
}

// driver keeps a server busy for the given time, and waits for the last answers.
type driver func(time.Duration) (tally, error)

// connector connects to a system. The connections stay open until lab.stopAll.
type connector func(*lab, *system) (driver, error)

// run is one kind of load on one contender.
type run struct {
	name      string
	contender *contender
	connect   connector
}

// comparison is the ratio of the rates of two runs.
type comparison struct {
	name           string
	ours, baseline run
}

// session is a run whose servers are started and warm.
type session struct {
	name   string
	system *system
	drive  driver
}

// comparing returns a group that compares the rates and the servers' CPU time.
func comparing(all ...comparison) func(*lab) error { return comparingBy(figures.addRates, all...) }

func (f figures) addRates(c comparison, ours, baseline sample) {
	f.addRun(c.ours.name, ours)
	f.addRun(c.baseline.name, baseline)
	f.add(c.name, ours.rate()/baseline.rate())
	f.add(c.name+perCPU, baseline.microsPerCheck()/ours.microsPerCheck())
}

// comparingBy returns a group in whose rounds each comparison makes its two runs back to back. record
// turns each pair into figures.
func comparingBy(record func(f figures, c comparison, ours, baseline sample), all ...comparison) func(*lab) error {
	return func(l *lab) error {
		var chosen []comparison
		sessions := make(map[string]*session)
		for _, c := range all {
			if !l.only.MatchString(c.name) {
				continue
			}
			chosen = append(chosen, c)
			for _, r := range []run{c.ours, c.baseline} {
				if sessions[r.name] != nil {
					continue
				}
				s, err := l.prepare(r)
				if err != nil {
					return fmt.Errorf("%s: %w", r.name, err)
				}
				sessions[r.name] = s
			}
		}
		if l.profiles != "" {
			for _, s := range sessions {
				if err := l.profile(s); err != nil {
					return err
				}
			}
			return nil
		}
		for round := range l.rounds {
			for _, c := range chosen {
				pair := [2]*session{sessions[c.ours.name], sessions[c.baseline.name]}
				got := [2]sample{}
				for _, i := range []int{round % 2, 1 - round%2} { // so that neither always goes first
					var err error
					got[i], err = l.measure(pair[i], l.length)
					if err != nil {
						return err
					}
				}
				record(l.figures, c, got[0], got[1])
			}
		}
		return l.audit()
	}
}

func (l *lab) audit() error {
	for _, verify := range l.audits {
		if err := verify(); err != nil {
			return err
		}
	}
	return nil
}

// prepare starts r's contender unless it is running, connects, and warms both sides up.
func (l *lab) prepare(r run) (*session, error) {
	s, err := l.system(r.contender)
	if err != nil {
		return nil, err
	}
	drive, err := r.connect(l, s)
	if err != nil {
		return nil, err
	}
	_, err = drive(3 * l.length)
	return &session{r.name, s, drive}, err
}

// sample is the result of one run.
type sample struct {
	tally
	took, serverCPU, loadCPU time.Duration
	lateCPU                  time.Duration // the servers', in the pause after the run
	written                  int64
}

func (s sample) rate() float64 { return float64(s.admitted) / s.took.Seconds() }

// exactRate leaves out the checks from a share.
func (s sample) exactRate() float64 { return float64(s.admitted-s.shares) / s.took.Seconds() }

func (s sample) microsPerCheck() float64 {
	return (s.serverCPU + s.lateCPU).Seconds() * 1e6 / float64(s.admitted)
}

func (s sample) bytesPerCheck() float64 { return float64(s.written) / float64(s.admitted) }

func (l *lab) measure(s *session, length time.Duration) (got sample, err error) {
	if err := l.ctx.Err(); err != nil {
		return got, err
	}
	server, err := during(s.system.processes, func() error {
		own, err := during([]process{process(os.Getpid())}, func() (err error) {
			began := time.Now()
			got.tally, err = s.drive(length)
			got.took = time.Since(began)
			return err
		})
		got.loadCPU = own.cpu
		return err
	})
	got.serverCPU = server.cpu
	got.written = server.written
	if err != nil {
		return got, fmt.Errorf("%s: %w", s.name, err)
	}
	if got.admitted == 0 {
		return got, fmt.Errorf("%s: no check was admitted, and %d were refused", s.name, got.refused)
	}
	late, err := during(s.system.processes, sleeping(settle))
	got.lateCPU = late.cpu
	return got, err
}

func (f figures) addRun(name string, s sample) {
	f.add(name+rate, s.rate())
	f.add(name+cpu, s.microsPerCheck())
	f.add(name+serverBusy, 100*s.serverCPU.Seconds()/s.took.Seconds())
	f.add(name+loadBusy, 100*s.loadCPU.Seconds()/s.took.Seconds())
	if s.written > 0 {
		f.add(name+written, s.bytesPerCheck())
	}
	f.addTally(name, s.tally)
}

// addTally adds to the totals of a run.
func (f figures) addTally(name string, t tally) {
	f[name+checks] = series{f[name+checks].sum() + float64(t.admitted)}
	f[name+refusals] = series{f[name+refusals].sum() + float64(t.refused)}
	f[name+shares] = series{f[name+shares].sum() + float64(t.shares)}
}
