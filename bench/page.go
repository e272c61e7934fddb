package main

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"runtime"
	"strings"
	"time"
)

const (
	pageFile = "../docs/benchmarks.md"
	// dataDir has the plots, and every figure of every round.
	dataDir  = "../docs/benchmarks/"
	dataFile = dataDir + "figures.json"
)

//go:embed page.md
var page string

// publish writes the page, with the figures that it has of groups that were not measured.
func (l *lab) publish() error {
	all := make(figures)
	data, err := os.ReadFile(dataFile)
	if err == nil {
		err = json.Unmarshal(data, &all)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	maps.Copy(all, l.figures)
	if data, err = json.MarshalIndent(all, "", " "); err != nil {
		return err
	}
	text := strings.NewReplacer("MACHINE", l.machine(), "AIMS\n", all.aims(), "RUNS\n", all.runs(), "OTHERS\n", all.others()).Replace(page)
	singles := []string{floor, ours, ours3, redisRate, guberGRPC, guber3, guberHTTP}
	return errors.Join(
		os.MkdirAll(dataDir, 0o750),
		os.WriteFile(dataFile, append(data, '\n'), 0o600),
		os.WriteFile(pageFile, []byte(text), 0o600),
		all.plot("rate.svg", rate, singles),
		all.plot("cpu.svg", cpu, singles),
		all.plot("batches.svg", rate, []string{oursBatch, ours3Batch, guberBatch, guber3Batch}),
	)
}

// machine says on what, and what, was measured.
func (l *lab) machine() string {
	find := func(pattern, in string) string {
		if match := regexp.MustCompile(pattern).FindStringSubmatch(in); match != nil {
			return match[1]
		}
		return "(unknown)"
	}
	cpus, _ := os.ReadFile("/proc/cpuinfo")
	redis, _ := l.output("redis-server", "--version")
	return fmt.Sprintf("%s: %d processors (%s), %s, gubernator %s, Redis %s; runs of %v",
		time.Now().Format(time.DateOnly), runtime.NumCPU(), find(`model name\s*: (.*)`, string(cpus)),
		runtime.Version(), gubernatorVersion, find(`v=(\S+)`, redis), l.length)
}
