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
	errs := make([]error, len(s.system.http))
	var fetches sync.WaitGroup
	for i, addr := range s.system.http {
		fetches.Go(func() {
			var data []byte
			if data, errs[i] = s.system.get(addr, fmt.Sprint("/debug/pprof/profile?seconds=", profileSeconds)); errs[i] == nil {
				file := filepath.Join(l.profiles, fmt.Sprintf("%s-n%d.pprof", name, i))
				errs[i] = os.WriteFile(file, data, 0o600)
				log.Println("profile:", file)
			}
		})
	}
	got, err := l.measure(s, profileSeconds*time.Second)
	fetches.Wait()
	if err == nil {
		l.figures.addRun(s.name, got)
	}
	return errors.Join(append(errs, err)...)
}
