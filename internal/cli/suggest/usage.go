package suggest

import (
	"maps"
	"slices"
	"time"
)

// windows are the lengths of time in which each client's peak is measured.
var windows = [...]time.Duration{time.Second, time.Minute, time.Hour}

// percentiles are those that a result reports.
var percentiles = []Percent{50 * onePercent, 90 * onePercent, 99 * onePercent, 999 * onePercent / 10, whole}

// usage counts clients by their peak in each window, and by their total.
type usage struct {
	peaks [len(windows)]histogram
	total histogram
}

// add counts a client with requests at these times.
func (u *usage) add(times []int64) {
	for i, window := range windows {
		peak := 0
		first := 0
		for last, now := range times {
			for uint64(now-times[first]) >= uint64(window) {
				first++
			}
			peak = max(peak, last-first+1)
		}
		u.peaks[i].add(peak)
	}
	u.total.add(len(times))
}

func (u *usage) percentiles(clients int) (rows []Use) {
	for _, p := range percentiles {
		rank := int(p.of(int64(clients)))
		rows = append(rows, Use{p, u.peaks[0].at(rank), u.peaks[1].at(rank), u.peaks[2].at(rank), u.total.at(rank)})
	}
	return rows
}

// histogram counts how often each value occurs.
type histogram map[int]int

func (h *histogram) add(value int) {
	if *h == nil {
		*h = make(histogram)
	}
	(*h)[value]++
}

// at returns the value with the given rank, where the lowest has rank 1.
func (h histogram) at(rank int) int {
	for _, value := range slices.Sorted(maps.Keys(h)) {
		rank -= h[value]
		if rank <= 0 {
			return value
		}
	}
	return 0
}
