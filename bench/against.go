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

// at returns c with nodes that are built from a commit.
func (c *contender) at(commit string) *contender {
	return &contender{func(l *lab) (*system, error) {
		l.commit = commit
		defer func() { l.commit = "" }()
		return c.start(l)
	}}
}

// against compares r with the same run at a commit.
func (r run) against(commit string) comparison {
	earlier := run{r.name + " at " + commit, r.contender.at(commit), r.connect}
	return comparison{r.name + " / " + commit, r, earlier}
}

// againstCommit makes each of Murmurate's runs with this tree and with l.against, back to back.
func (l *lab) againstCommit() error {
	runs := append(comparedRuns(), run{"Murmurate, INCR", redisNode, overRESP(incr{})}, clusterQuotaRun, settledRun)
	for _, r := range runs {
		if !strings.HasPrefix(r.name, "Murmurate") {
			continue
		}
		if err := comparing(r.against(l.against))(l); err != nil {
			return err
		}
		l.stopAll()
	}
	return nil
}
