package main

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/gonum/stat/distuv"
)

// minStarts is the size of the smallest sample whose median has a 95% confidence interval.
const minStarts = 6

// figures are the measurements, by name.
type figures map[string]series

func (f figures) add(name string, value float64) { f[name] = append(f[name], value) }

// String lists the figures, one on each line.
func (f figures) String() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(f)) {
		fmt.Fprintf(&b, "%s = %v\n", name, f[name])
	}
	return b.String()
}

// movedFrom lists the figures whose confidence intervals do not overlap the earlier ones.
func (f figures) movedFrom(earlier figures) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if len(f[name]) == 0 || len(earlier[name]) == 0 || strings.HasSuffix(name, checks) {
			continue
		}
		low, high := f[name].interval()
		earlierLow, earlierHigh := earlier[name].interval()
		if low > earlierHigh || high < earlierLow {
			fmt.Fprintf(&b, "moved: %s = %v, was %v\n", name, f[name], earlier[name])
		}
	}
	return b.String()
}

// series holds a figure's value in each round, or in each start. It is empty if the figure was not measured.
type series []float64

func (s series) median() float64 {
	if len(s) == 0 {
		return math.NaN()
	}
	sorted := slices.Sorted(slices.Values(s))
	return (sorted[(len(s)-1)/2] + sorted[len(s)/2]) / 2
}

func (s series) sum() (sum float64) {
	for _, v := range s {
		sum += v
	}
	return sum
}

// interval returns the 95% confidence interval of the median, or the range of fewer than
// minStarts values. The number of values below the true median is binomial, whatever their
// distribution, so the bounds are order statistics.
func (s series) interval() (low, high float64) {
	below := distuv.Binomial{N: float64(len(s)), P: 0.5}
	skip := 0
	for below.CDF(float64(skip+1)) <= 0.025 {
		skip++
	}
	sorted := slices.Sorted(slices.Values(s))
	return sorted[skip], sorted[len(s)-1-skip]
}

// String returns the median and its interval.
func (s series) String() string {
	if len(s) == 0 {
		return digits(math.NaN())
	}
	low, high := s.interval()
	if s.digits(low) == s.digits(high) {
		return s.digits(low)
	}
	return fmt.Sprintf("%s (%s to %s)", s.medianText(), s.digits(low), s.digits(high))
}

// medianText returns the median without its interval.
func (s series) medianText() string { return s.digits(s.median()) }

// digits formats a value of s. Its last digit is the first one that is uncertain, but it has at least one.
func (s series) digits(v float64) string {
	if len(s) == 0 || v == 0 {
		return digits(v)
	}
	low, high := s.interval()
	uncertainty := min((high-low)/2, math.Abs(v))
	if uncertainty == 0 {
		return digits(v)
	}
	step := math.Pow(10, math.Floor(math.Log10(uncertainty)))
	return digits(math.Round(v/step) * step)
}

// digits formats v with three significant digits and no exponent.
func digits(v float64) string {
	if math.IsNaN(v) {
		return "not measured"
	}
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'e', 2, 64), 64) // it was just formatted
	text := strconv.FormatFloat(rounded, 'f', -1, 64)
	for rest, at := math.Abs(rounded), len(text)-3; rest >= 1000 && at > 0; rest, at = rest/1000, at-3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}
