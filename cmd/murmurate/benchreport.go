package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/cli/load"
)

// percentiles are those that a report has.
var percentiles = []struct {
	name    string
	percent float64
}{{"p50", 50}, {"p90", 90}, {"p99", 99}, {"p99.9", 99.9}, {"max", 100}}

// benchReport is what came of murmurate bench.
type benchReport struct {
	Checks    int64              `json:"checks"`
	Seconds   float64            `json:"seconds"`
	Rate      float64            `json:"checks_per_second"`
	Allowed   int64              `json:"allowed"`
	Denied    int64              `json:"denied"`
	Failed    int64              `json:"failed"`
	Sources   map[string]int64   `json:"sources"`
	LatencyMS map[string]float64 `json:"latency_ms"`

	mu     sync.Mutex // of the counts, while checks are under way
	wanted int64      // checks a second; 0: any number
}

// benchResult is what a report needs of the result of one check.
type benchResult struct {
	Allowed bool   `json:"allowed"`
	Source  string `json:"source"` // empty if there is no decision
	Error   struct {
		Detail string `json:"detail"`
	} `json:"error"`
}

// countOne counts the answer to a single check.
func (r *benchReport) countOne(a answer) error {
	var result benchResult
	if err := json.Unmarshal(a.body, &result); err != nil || result.Source == "" {
		return fmt.Errorf("the answer, of status %d, is not a decision", a.status)
	}
	return r.count(result)
}

// countBatch counts the answer to a batch of the given size.
func (r *benchReport) countBatch(a answer, size int) error {
	var batch struct {
		Results []benchResult `json:"results"`
	}
	if err := json.Unmarshal(a.body, &batch); err != nil || len(batch.Results) != size {
		return fmt.Errorf("the answer, of status %d, does not have %d results", a.status, size)
	}
	return r.count(batch.Results...)
}

// count counts the decisions among results, and returns the error of the first that is none.
func (r *benchReport) count(results ...benchResult) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, result := range results {
		switch {
		case result.Source == "":
			err = cmp.Or(err, errors.New(cmp.Or(result.Error.Detail, "a result is not a decision")))
			continue
		case result.Allowed:
			r.Allowed++
		default:
			r.Denied++
		}
		r.Sources[result.Source]++
	}
	return err
}

func (r *benchReport) conclude(result *load.Result, wanted, batch int64) {
	r.Checks = result.Calls * batch
	r.Failed = r.Checks - r.Allowed - r.Denied
	r.Seconds = result.Took.Seconds()
	r.wanted = wanted
	if r.Checks > 0 {
		r.Rate = float64(r.Checks) / r.Seconds
	}
	if wanted > 0 { // the last check does not take all of its turn
		r.Rate = min(r.Rate, float64(wanted))
	}
	r.LatencyMS = make(map[string]float64)
	for _, p := range percentiles {
		r.LatencyMS[p.name] = float64(result.Percentile(p.percent)) / float64(time.Millisecond)
	}
}

func (r *benchReport) text(w *strings.Builder) {
	fmt.Fprintf(w, "%d checks in %.1fs, %.0f a second: %d allowed, %d denied, %d failed\n", r.Checks, r.Seconds, r.Rate, r.Allowed, r.Denied, r.Failed)
	if r.Rate < 0.95*float64(r.wanted) {
		fmt.Fprintf(w, "fewer than the %d asked for: the nodes, this machine or --connections allow no more\n", r.wanted)
	}
	times := [][]string{nil, nil}
	for _, p := range percentiles {
		times[0] = append(times[0], strings.ToUpper(p.name))
		times[1] = append(times[1], fmt.Sprintf("%.3fms", r.LatencyMS[p.name]))
	}
	sources := [][]string{{"SOURCE", "CHECKS"}}
	for _, source := range slices.Sorted(maps.Keys(r.Sources)) {
		sources = append(sources, []string{source, fmt.Sprint(r.Sources[source])})
	}
	for _, rows := range [][][]string{times, sources} {
		w.WriteString("\n")
		table(w, rows)
	}
}
