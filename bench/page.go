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
	"slices"
	"strings"
	"text/template"
	"time"
)

const (
	pageFile = "../docs/reference/performance.md"
	// dataDir has the plots, and the figures of every round.
	dataDir  = "../docs/benchmarks/"
	dataFile = dataDir + "figures.json"
)

//go:embed page.md
var pageTemplate string

// record is the latest measurement of a group.
type record struct {
	Setup   string  `json:"setup"`
	Figures figures `json:"figures"`
}

// publish stores the records of the groups that were measured, prints the aims, and writes the page and its plots.
func publish(measured map[string]record) error {
	if err := os.MkdirAll(dataDir, 0o750); err != nil {
		return err
	}
	records, err := update(dataFile, measured)
	if err != nil {
		return err
	}
	page, err := render(records)
	if err != nil {
		return err
	}
	all := merge(records)
	fmt.Println(all.aimsTable())
	return errors.Join(os.WriteFile(pageFile, []byte(page), 0o600), all.plots())
}

func readRecords(file string) (map[string]record, error) {
	records := make(map[string]record)
	data, err := os.ReadFile(file) //nolint:gosec // the page's own file
	if errors.Is(err, fs.ErrNotExist) {
		return records, nil
	} else if err != nil {
		return nil, err
	}
	return records, json.Unmarshal(data, &records)
}

// update replaces some records in a file, and returns all of them.
func update(file string, measured map[string]record) (map[string]record, error) {
	records, err := readRecords(file)
	if err != nil {
		return nil, err
	}
	maps.Copy(records, measured)
	data, err := json.Marshal(records)
	if err != nil {
		return nil, err
	}
	data = regexp.MustCompile(`[]}],`).ReplaceAll(data, []byte("$0\n")) // a line for each figure
	return records, os.WriteFile(file, append(data, '\n'), 0o600)
}

func merge(records map[string]record) figures {
	all := make(figures)
	for _, r := range records {
		maps.Copy(all, r.Figures)
	}
	return all
}

// render fills in the page. It fails if the template names a figure that no group has,
// unless a group has not been measured yet.
func render(records map[string]record) (string, error) {
	f := merge(records)
	lookup := func(format func(series) string) func(string) (string, error) {
		return func(name string) (string, error) {
			if len(f[name]) > 0 {
				return format(f[name]), nil
			}
			if len(records) < len(groups) {
				return f[name].String(), nil
			}
			return "", fmt.Errorf("no figure is named %q", name)
		}
	}
	t, err := template.New("page.md").Funcs(template.FuncMap{
		"figure":     lookup(series.String),
		"median":     lookup(func(s series) string { return digits(s.median()) }),
		"min":        lookup(func(s series) string { return digits(slices.Min(s)) }),
		"max":        lookup(func(s series) string { return digits(slices.Max(s)) }),
		"shares":     f.shareCell,
		"results":    f.resultsTable,
		"throughput": f.throughputTable,
		"latency":    f.latencyTable,
		"overload":   f.overloadTable,
		"middleware": f.middlewareTable,
		"setups":     func() string { return listSetups(records) },
	}).Parse(pageTemplate)
	if err != nil {
		return "", err
	}
	var page strings.Builder
	err = t.Execute(&page, nil)
	return page.String(), err
}

// listSetups has one line for the groups that share a setup.
func listSetups(records map[string]record) string {
	sharing := make(map[string][]string)
	for _, group := range slices.Sorted(maps.Keys(records)) {
		sharing[records[group].Setup] = append(sharing[records[group].Setup], "`"+group+"`")
	}
	var lines []string
	for _, setup := range slices.Sorted(maps.Keys(sharing)) {
		lines = append(lines, fmt.Sprintf("- %s. Groups: %s.", setup, strings.Join(sharing[setup], ", ")))
	}
	return strings.Join(lines, "\n")
}

// setup describes the machine, the programs and the flags.
func (l *lab) setup() string {
	find := func(pattern, in string) string {
		if match := regexp.MustCompile(pattern).FindStringSubmatch(in); match != nil {
			return match[1]
		}
		return "(unknown)"
	}
	cpus, _ := os.ReadFile("/proc/cpuinfo")
	redis, _ := l.output("redis-server", "--version")
	return fmt.Sprintf("%s: %d cores (%s), %s, gubernator %s, Redis %s; %d rounds, runs of %v",
		time.Now().Format(time.DateOnly), runtime.NumCPU(), find(`model name\s*: (.*)`, string(cpus)),
		runtime.Version(), gubernatorVersion, find(`v=(\S+)`, redis), l.rounds, l.length)
}
