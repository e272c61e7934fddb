package main

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	pageFile = "../docs/benchmarks.md"
	// dataDir has the plots, and every figure of every round.
	dataDir  = "../docs/benchmarks/"
	dataFile = dataDir + "figures.json"
	// setupsFile says when and on what each group was measured.
	setupsFile = dataDir + "setups.json"
)

//go:embed page.md
var page string

// publish writes the page, with the figures that it has of groups that were not measured.
func (l *lab) publish(measured []string) error {
	setups, setup := make(map[string]string), l.machine()
	for _, group := range measured {
		setups[group] = setup
	}
	all, err := update(dataFile, l.figures)
	if err != nil {
		return err
	}
	if setups, err = update(setupsFile, setups); err != nil {
		return err
	}
	text := strings.NewReplacer("SETUPS\n", listSetups(setups), "AIMS\n", all.aims(), "RUNS\n", all.runs(),
		"COMPARISONS\n", all.comparisons(), "OTHERS\n", all.others()).Replace(page)
	singles := []string{floor, ours, ours3, redisRate, guberGRPC, guber3, guberHTTP}
	return errors.Join(
		os.WriteFile(pageFile, []byte(text), 0o600),
		all.plot("rate.svg", rate, singles),
		all.plot("cpu.svg", cpu, singles),
		all.plot("batches.svg", rate, []string{oursBatch, ours3Batch, guberBatch, guber3Batch}),
	)
}

// update adds entries to the JSON object in a file, and returns the whole object.
func update[M ~map[string]V, V any](file string, entries M) (M, error) {
	all := make(M)
	data, err := os.ReadFile(file) //nolint:gosec // the page's own files
	if err == nil {
		err = json.Unmarshal(data, &all)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	maps.Copy(all, entries)
	if data, err = json.MarshalIndent(all, "", " "); err != nil {
		return nil, err
	}
	return all, errors.Join(os.MkdirAll(filepath.Dir(file), 0o750), os.WriteFile(file, append(data, '\n'), 0o600))
}

// listSetups has one line for the groups that share a setup.
func listSetups(setups map[string]string) string {
	sharing := make(map[string][]string)
	for _, group := range slices.Sorted(maps.Keys(setups)) {
		sharing[setups[group]] = append(sharing[setups[group]], group)
	}
	var b strings.Builder
	for _, setup := range slices.Sorted(maps.Keys(sharing)) {
		fmt.Fprintf(&b, "- `-groups %s` on %s.\n", strings.Join(sharing[setup], ","), setup)
	}
	return b.String()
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
