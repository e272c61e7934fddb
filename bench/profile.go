package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"
)

const profileSeconds = 8

// profile writes a CPU profile of each Murmurate node of s under its load.
func (l *lab) profile(s *session) error {
	if !s.system.murmurate {
		return nil
	}
	if err := os.MkdirAll(l.profiles, 0o750); err != nil {
		return err
	}
	name := regexp.MustCompile(`\W+`).ReplaceAllString(strings.ToLower(s.name), "-")
	byNode, err := l.takeProfiles(s, profileSeconds)
	if err != nil {
		return err
	}
	for i, data := range byNode {
		file := filepath.Join(l.profiles, fmt.Sprintf("%s-n%d.pprof", name, i))
		if err := os.WriteFile(file, data, 0o600); err != nil {
			return err
		}
		log.Println("profile:", file)
	}
	return nil
}

// takeProfiles puts s under its load, and returns a CPU profile of each node.
func (l *lab) takeProfiles(s *session, seconds int) ([][]byte, error) {
	byNode := make([][]byte, len(s.system.http))
	errs := make([]error, len(s.system.http))
	var fetches sync.WaitGroup
	for i, addr := range s.system.http {
		fetches.Go(func() { byNode[i], errs[i] = s.system.get(addr, fmt.Sprint("/debug/pprof/profile?seconds=", seconds)) })
	}
	got, err := l.measure(s, time.Duration(seconds)*time.Second)
	fetches.Wait()
	if err == nil {
		l.figures.addRun(s.name, got)
	}
	return byNode, errors.Join(append(errs, err)...)
}
