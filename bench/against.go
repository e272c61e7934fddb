package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// programAt builds the program in a directory of a commit unless an earlier run has, and returns its path.
func (l *lab) programAt(commit, dir string) (string, error) {
	defer func(began time.Time) { l.building += time.Since(began) }(time.Now())
	hash, err := l.output("git", "rev-parse", "--verify", commit+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("commit %s is needed; in a shallow clone, run git fetch --unshallow: %w", commit, err)
	}
	name := filepath.Base(dir) + "-" + strings.TrimSpace(hash) + "-" + runtime.Version()
	program := filepath.Join(l.bin, name)
	source := filepath.Join(l.dir, name)
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}
	for _, command := range [][]string{
		{"git", "-C", "..", "archive", "--prefix", name + "/", "--output", source + ".tar", commit},
		{"tar", "-xf", source + ".tar", "-C", l.dir},
		{"go", "-C", filepath.Join(source, dir), "build", "-o", program},
	} {
		if _, err := l.output(command...); err != nil {
			return "", err
		}
	}
	return program, nil
}

// againstCommit makes each of Murmurate's runs with this tree and with l.against, back to back.
func (l *lab) againstCommit() error {
	runs := append(comparedRuns(), run{"Murmurate, INCR", redisNode, overRESP(incr{})}, clusterQuotaRun, settledRun)
	for _, r := range runs {
		if !strings.HasPrefix(r.name, "Murmurate") {
			continue
		}
		earlier := &contender{func(l *lab) (*system, error) {
			l.commit = l.against
			defer func() { l.commit = "" }()
			return r.contender.start(l)
		}}
		baseline := run{r.name + " at " + l.against, earlier, r.connect}
		if err := comparing(comparison{r.name + " / " + l.against, r, baseline})(l); err != nil {
			return err
		}
		l.stopAll()
	}
	return nil
}
