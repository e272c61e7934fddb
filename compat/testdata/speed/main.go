// Speed compares the checks of two versions. Run it with compat/speed.
package main

import (
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	old "old.invalid/murmurate/compat/testdata/speed/workload"

	current "github.com/murmurate/murmurate/compat/testdata/speed/workload"
)

const (
	// starts is above 1 because two starts of the same code differ by a few percent.
	starts = 5
	rounds = 800
	turn   = 500 * time.Microsecond
)

func main() {
	dir, err := os.MkdirTemp("", "speed")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	for _, name := range current.Names {
		var medians []float64
		for start := range starts {
			medians = append(medians, compare(name, fmt.Sprint(dir, "/", start)))
		}
		slices.Sort(medians)
		fmt.Printf("%-22s %.3f (%.3f to %.3f in %d starts)\n", name, medians[starts/2], medians[0], medians[starts-1], starts)
	}
}

// compare starts a workload in both versions, and returns the median ratio of their times.
func compare(name, dir string) float64 {
	runOld, stopOld := old.Start(name, dir+"/old")
	defer stopOld()
	runNew, stopNew := current.Start(name, dir+"/new")
	defer stopNew()
	n := 32
	for timed(runOld, 16*n) < 16*turn {
		n *= 2
	}
	var ratios []float64
	for range rounds { // old, new, new, old: a trend cancels out
		before := timed(runOld, n)
		both := timed(runNew, n) + timed(runNew, n)
		ratios = append(ratios, float64(both)/float64(before+timed(runOld, n)))
	}
	slices.Sort(ratios)
	return ratios[rounds/2]
}

func timed(run func(n int), n int) time.Duration {
	began := time.Now()
	run(n)
	return time.Since(began)
}
