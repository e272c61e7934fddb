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
	rounds = 3000
	turn   = 500 * time.Microsecond
)

func main() {
	dir, err := os.MkdirTemp("", "speed")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	for _, name := range current.Names {
		runOld, stopOld := old.Start(name, dir+"/old")
		runNew, stopNew := current.Start(name, dir+"/new")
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
		fmt.Printf("%-22s %.3f (quartiles %.3f to %.3f)\n", name, ratios[rounds/2], ratios[rounds/4], ratios[3*rounds/4])
		stopOld()
		stopNew()
	}
}

func timed(run func(n int), n int) time.Duration {
	began := time.Now()
	run(n)
	return time.Since(began)
}
