package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// programAt builds the daemon of a commit unless an earlier run has, and returns its path.
func (l *lab) programAt(commit string) (string, error) {
	defer func(began time.Time) { l.building += time.Since(began) }(time.Now())
	hash, err := l.output("git", "rev-parse", "--verify", commit+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("commit %s is needed; in a shallow clone, run git fetch --unshallow: %w", commit, err)
	}
	name := "murmurate-" + strings.TrimSpace(hash) + "-" + runtime.Version()
	program, source := filepath.Join(l.bin, name), filepath.Join(l.dir, name)
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}
	for _, command := range [][]string{
		{"git", "-C", "..", "archive", "--prefix", name + "/", "--output", source + ".tar", commit},
		{"tar", "-xf", source + ".tar", "-C", l.dir},
		{"go", "-C", source, "build", "-o", program, "./cmd/murmurate"},
	} {
		if _, err := l.output(command...); err != nil {
			return "", err
		}
	}
	return program, nil
}

// againstCommit compares the Redis counter commands and the quotas of this tree with those of l.against.
func (l *lab) againstCommit() error {
	program, err := l.programAt(l.against)
	if err != nil {
		return err
	}
	earlier := &contender{nodes{count: 1, listener: "--redis", program: program}.start}
	compare := func(name string, p protocol) comparison {
		return comparison{
			name + " / " + l.against,
			run{"This tree, " + name, redisNode, overRESP(p)},
			run{l.against + ", " + name, earlier, overRESP(p)},
		}
	}
	compareQuotas := func(name string, ours run, count int, connect connector) comparison {
		theirs := &contender{nodes{count: count, config: quotaConfig, disks: true, program: program}.start}
		return comparison{name + " / " + l.against, ours, run{l.against + ", " + name, theirs, connect}}
	}
	for _, c := range []comparison{
		compare("INCR", incr{}), compare("INCREX", increx{1}), compare("INCREX pipelines", increx{32}),
		compareQuotas("Quotas on one node", quotaVsRedis.ours, 1, overHTTP(single)),
		compareQuotas("Quotas on three nodes", clusterQuotaRun, 3, overHTTP(single)),
		compareQuotas("Quotas with settlements", settledRun, 3, overSettlements),
	} {
		l.stopAll()
		if err := comparing(c)(l); err != nil {
			return err
		}
	}
	return nil
}
