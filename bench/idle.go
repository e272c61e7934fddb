package main

import (
	"errors"
	"time"
)

// idleBaseline is the commit, release 0.2, to which the aim for an idle node refers.
const idleBaseline = "069f779"

// The figures of idle nodes.
const (
	idleNode   = "Idle node of three"
	idleRatio  = "CPU of an idle node of three / that at " + idleBaseline
	millicores = ": millicores"
	wakeUpRate = ": wake-ups/s"
)

// idle measures a cluster without load, and one of idleBaseline during the same time.
func (l *lab) idle() error {
	const count, calmDown, length = 3, 2 * time.Second, 2 * time.Second
	program, err := l.programAt(idleBaseline, "cmd/murmurate")
	if err != nil {
		return err
	}
	current, err1 := nodes{count: count, config: checkConfig}.start(l)
	earlier, err2 := nodes{count: count, config: checkConfig, program: program}.start(l)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	time.Sleep(calmDown)
	const earlierNode = idleNode + " at " + idleBaseline
	err = l.idleCost(idleNode, current, func() error { return l.idleCost(earlierNode, earlier, sleeping(length)) })
	l.figures.add(idleRatio, l.figures[idleNode+millicores].median()/l.figures[earlierNode+millicores].median())
	return err
}

// idleCost records what the average node of s uses during wait.
func (l *lab) idleCost(name string, s *system, wait func() error) error {
	before, err1 := wakeUps(s.processes)
	began := time.Now()
	used, err2 := during(s.processes, wait)
	nodeSeconds := time.Since(began).Seconds() * float64(len(s.processes))
	after, err3 := wakeUps(s.processes)
	l.figures.add(name+millicores, 1000*used.cpu.Seconds()/nodeSeconds)
	l.figures.add(name+wakeUpRate, float64(after-before)/nodeSeconds)
	return errors.Join(err1, err2, err3)
}
