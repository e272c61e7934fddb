package ownershipsim

import (
	"flag"
	"fmt"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

var depth = flag.Int("depth", 0, "how many faults TestExplore injects, in all situations; 0 is one fault in a sample")

func TestExplore(t *testing.T) {
	t.Parallel()
	for size := 3; size <= 5; size++ {
		for _, change := range []Change{Join, Leave, Crash, Isolate} {
			for host := range size {
				for _, disks := range []bool{false, true} {
					inSample := size == 3 && host == 0 && disks && !testing.Short() && testkit.Pick(t, change == Crash, true)
					if (change == Join && host > 0) || (*depth == 0 && !inSample) {
						continue
					}
					t.Run(fmt.Sprintf("nodes=%d/%s/host=%d/disks=%t", size, change, host, disks), func(t *testing.T) {
						t.Parallel()
						runs, err := Explore(Situation{size, disks, change, host}, max(*depth, 1))
						if err != nil {
							t.Fatal(err)
						}
						if runs <= 4*len(allFaults) {
							t.Errorf("only %d runs: fewer messages than one ballot has", runs)
						}
						t.Logf("%d runs", runs)
					})
				}
			}
		}
	}
}
