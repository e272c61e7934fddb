package main

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// figures are what was measured, by name.
type figures map[string]series

func (f figures) add(name string, value float64) { f[name] = append(f[name], value) }

// series is one figure, round by round. Empty: it was not measured.
type series []float64

func (s series) median() float64 {
	sorted := slices.Sorted(slices.Values(s))
	return (sorted[(len(s)-1)/2] + sorted[len(s)/2]) / 2
}

// over is the ratios to another figure, each of one round, in which the machine was much
// the same for both.
func (s series) over(other series) series {
	return s.with(other, func(a, b float64) float64 { return a / b })
}

func (s series) less(other series) series {
	return s.with(other, func(a, b float64) float64 { return a - b })
}

func (s series) with(other series, join func(a, b float64) float64) (both series) {
	for i := range min(len(s), len(other)) {
		both = append(both, join(s[i], other[i]))
	}
	return both
}

// worst is the greatest alone.
func (s series) worst() series {
	if len(s) == 0 {
		return nil
	}
	return series{slices.Max(s)}
}

// String is the median and the spread.
func (s series) String() string {
	least, most := digits(slices.Min(s)), digits(slices.Max(s))
	if least == most {
		return least
	}
	return fmt.Sprintf("%s (%s to %s)", digits(s.median()), least, most)
}

// digits is v to three of them, without an exponent.
func digits(v float64) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'e', 2, 64), 64) // as it was written
	text := strconv.FormatFloat(rounded, 'f', -1, 64)
	for rest, at := math.Abs(rounded), len(text)-3; rest >= 1000; rest, at = rest/1000, at-3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}

// runs is the table of the group checks.
func (f figures) runs() string {
	var b strings.Builder
	b.WriteString("| run | checks/s | p50 ms | p99 ms | CPU-s per million |\n|---|---|---|---|---|\n")
	for _, r := range runs {
		if len(f[r.name+rate]) > 0 {
			fmt.Fprintf(&b, "| %s | %v | %s | %s | %v |\n", r.name, f[r.name+rate], digits(f[r.name+p50].median()), digits(f[r.name+p99].median()), f[r.name+cpu])
		}
	}
	return b.String()
}

// others is the table of all other figures.
func (f figures) others() string {
	var b strings.Builder
	b.WriteString("| figure | measured | runs |\n|---|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if !slices.ContainsFunc([]string{rate, p50, p99, cpu, busy, loadBusy}, func(of string) bool { return strings.HasSuffix(name, of) }) {
			fmt.Fprintf(&b, "| %s | %v | %d |\n", name, f[name], len(f[name]))
		}
	}
	return b.String()
}
