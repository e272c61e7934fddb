package main

import (
	"encoding/json"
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

// count takes in the answer to one check.
func (r *benchReport) count(a answer) error {
	var d struct {
		Allowed bool   `json:"allowed"`
		Source  string `json:"source"`
	}
	if err := json.Unmarshal(a.body, &d); err != nil || d.Source == "" {
		return fmt.Errorf("the answer, of status %d, is not a decision", a.status)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Sources[d.Source]++; d.Allowed {
		r.Allowed++
	} else {
		r.Denied++
	}
	return nil
}

func (r *benchReport) conclude(result *load.Result, wanted int64) {
	r.Checks, r.Failed, r.Seconds, r.wanted = result.Calls, result.Failed, result.Took.Seconds(), wanted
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
		times[0], times[1] = append(times[0], strings.ToUpper(p.name)), append(times[1], fmt.Sprintf("%.3fms", r.LatencyMS[p.name]))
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
