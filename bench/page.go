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
	pageFile   = "../docs/reference/performance.md"
	readmeFile = "../README.md"
	// dataFile has the figures of every start, also those that no page shows.
	dataFile = "figures.json"
)

//go:embed page.md
var pageTemplate string

// record is the latest measurement of a group.
type record struct {
	Setup   string  `json:"setup"`
	Figures figures `json:"figures"`
}

// publish stores the records of the groups that were measured, prints the aims, and writes the pages.
func publish(measured map[string]record) error {
	earlier, err := readRecords(dataFile)
	if err != nil {
		return err
	}
	fmt.Print(merge(measured).movedFrom(merge(earlier)))
	records, err := update(dataFile, measured)
	if err != nil {
		return err
	}
	pages, err := render(records)
	if err != nil {
		return err
	}
	fmt.Println(merge(records).aimsTable())
	for file, text := range pages {
		err = errors.Join(err, os.WriteFile(file, []byte(text), 0o600))
	}
	return err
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

// headline captures the generated part of the README.
var headline = regexp.MustCompile(`(?s)<!-- Generated from bench/page.md -->(.*)<!-- End of the generated part -->`)

// render returns the performance page and the README, by their files.
func render(records map[string]record) (map[string]string, error) {
	t, err := parsePage(records)
	if err != nil {
		return nil, err
	}
	readme, err := os.ReadFile(readmeFile)
	if err != nil {
		return nil, err
	}
	at := headline.FindSubmatchIndex(readme)
	if at == nil {
		return nil, fmt.Errorf("%s needs a part that matches %v", readmeFile, headline)
	}
	var page, part strings.Builder
	err = errors.Join(t.Execute(&page, nil), t.ExecuteTemplate(&part, "readme", nil))
	return map[string]string{pageFile: page.String(), readmeFile: string(readme[:at[2]]) + part.String() + string(readme[at[3]:])}, err
}

// parsePage binds page.md to the records.
func parsePage(records map[string]record) (*template.Template, error) {
	p := &pageData{records: records, shown: make(map[string]record)}
	return template.New("page.md").Funcs(template.FuncMap{
		"figure": p.figure,
		"median": p.median,
		"added":  p.added,
		"groups": p.shownGroups,
		"setups": p.shownSetups,
	}).Parse(pageTemplate)
}

// pageData has the functions that page.md calls.
type pageData struct {
	records map[string]record
	// shown has the records from which the page has taken a figure so far. The page must therefore
	// list its groups and setups below its table.
	shown map[string]record
}

// find returns the named figure. An unknown name is an error, unless a group has not been measured yet.
func (p *pageData) find(name string) (series, error) {
	for groupName, r := range p.records {
		if s := r.Figures[name]; len(s) > 0 {
			p.shown[groupName] = r
			return s, nil
		}
	}
	if len(p.records) < len(groups) {
		return series{}, nil
	}
	return nil, fmt.Errorf("no figure is named %q", name)
}

// figure formats the median of the named figure with its interval.
func (p *pageData) figure(name string) (string, error) {
	s, err := p.find(name)
	if err != nil {
		return "", err
	}
	return s.String(), s.checkNoise(name)
}

// median formats the median of the named figure.
func (p *pageData) median(name string) (string, error) {
	s, err := p.find(name)
	if err != nil {
		return "", err
	}
	return s.medianText(), s.checkNoise(name)
}

// added formats the CPU time that a limiter adds to a request of a framework, in the application and
// its store together.
func (p *pageData) added(runName string) (string, error) {
	inApp, err1 := p.find(runName + addedCPU)
	inStore, err2 := p.find(runName + storeCPU)
	if err := errors.Join(err1, err2); err != nil {
		return "", err
	}
	var total series
	for start := range min(len(inApp), len(inStore)) {
		total = append(total, inApp[start]+inStore[start])
	}
	return total.medianText(), total.checkNoise(runName + totalRatio)
}

// shownGroups returns the value of -groups that measures the page's figures again.
func (p *pageData) shownGroups() string {
	return strings.Join(slices.Sorted(maps.Keys(p.shown)), ",")
}

func (p *pageData) shownSetups() string { return listSetups(p.shown) }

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
	return fmt.Sprintf("%s: %d cores (%s), %s, gubernator %s, Redis %s; %d starts of %d rounds, runs of %v",
		time.Now().Format(time.DateOnly), runtime.NumCPU(), find(`model name\s*: (.*)`, string(cpus)),
		runtime.Version(), gubernatorVersion, find(`v=(\S+)`, redis), l.starts, l.rounds, l.length)
}
