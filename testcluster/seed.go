package testcluster

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// seedVariable is the environment variable that seeds clusters without Options.Seed.
const seedVariable = "TESTCLUSTER_SEED"

// chooseSeed returns the cluster's seed, and logs it if the test fails.
func chooseSeed(t testing.TB, seed uint64) uint64 {
	t.Helper()
	source := "Options.Seed"
	if seed == 0 {
		source = seedVariable
		if text := os.Getenv(seedVariable); text != "" {
			var err error
			seed, err = strconv.ParseUint(text, 10, 64)
			if err != nil {
				t.Fatalf("testcluster: %s must be a whole number from 0 up, got %q", seedVariable, text)
			}
		}
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("testcluster: this run had %s=%d", source, seed)
		}
	})
	return seed
}

// nextMemberID returns the ID for a start of the named node. IDs decide which member
// proposes first. The creation time is included so that clusters that share disks get different IDs.
func (c *Cluster) nextMemberID(name string) uint64 {
	c.starts++
	h := fnv.New64a()
	_, _ = fmt.Fprintln(h, name, c.starts, c.created.UnixNano()) // a hash never fails
	return rand.NewPCG(c.options.Seed, h.Sum64()).Uint64()
}
