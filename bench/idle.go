package main

import (
	"errors"
	"time"
)

// The figures of idle nodes.
const (
	idleNode   = "Idle node of three"
	millicores = ": millicores"
	wakeUpRate = ": wake-ups/s"
)

// idle records what the average node of a cluster uses without load.
func (l *lab) idle() error {
	const length = 2 * time.Second
	// A node looks for stalls of its process less often once it has had no calls for 10 s.
	const calmDown = 11 * time.Second
	s, err := threeNodes.start(l)
	if err != nil {
		return err
	}
	time.Sleep(calmDown)

	before, err1 := wakeUps(s.processes)
	began := time.Now()
	used, err2 := during(s.processes, sleeping(length))
	nodeSeconds := time.Since(began).Seconds() * float64(len(s.processes))
	after, err3 := wakeUps(s.processes)
	l.figures.add(idleNode+millicores, 1000*used.cpu.Seconds()/nodeSeconds)
	l.figures.add(idleNode+wakeUpRate, float64(after-before)/nodeSeconds)
	return errors.Join(err1, err2, err3)
}
