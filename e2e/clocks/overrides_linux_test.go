package clocks

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// overADay is longer than a node keeps the tombstone of an override.
const overADay = 25 * time.Hour

// blockHundred blocks 100 keys for good, and returns them once all nodes deny them.
func (s *site) blockHundred(nodes []*harness.Node) (keys []string) {
	s.t.Helper()
	for i := range 100 {
		keys = append(keys, fmt.Sprint("abuser-", i))
	}
	s.block(nodes, keys...)
	return keys
}

// block blocks keys for good through the first node, and waits until all nodes deny them.
func (s *site) block(nodes []*harness.Node, keys ...string) {
	s.t.Helper()
	for _, key := range keys {
		nodes[0].SetOverride("api", key, `{"blocked":true}`)
	}
	s.eventually(func() error { return areBlocked(nodes, keys...) })
}

// blockBriefly blocks the key "brief" for a minute.
func (s *site) blockBriefly(nodes []*harness.Node) {
	s.t.Helper()
	nodes[0].SetOverride("api", "brief", `{"blocked":true,"expires_in":"1m"}`)
	s.eventually(func() error { return areBlocked(nodes, "brief") })
}

// unblock removes an override through the first node, and waits until all nodes allow the key.
func (s *site) unblock(nodes []*harness.Node, key string) {
	s.t.Helper()
	if status := harness.Request(s.t, nodes[0].HTTP, http.MethodDelete, "/v1/overrides/api/"+key).StatusCode; status != http.StatusOK {
		s.t.Fatalf("removing the override of %s: status %d", key, status)
	}
	s.eventually(func() error { return isFree(nodes, key) })
}

func areBlocked(nodes []*harness.Node, keys ...string) error {
	var errs []error
	for _, n := range nodes {
		free := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return n.Denies("api", key) })
		if len(free) > 0 {
			errs = append(errs, fmt.Errorf("%s has lost %d of %d blocks, such as that of %s", n.Name, len(free), len(keys), free[0]))
		}
	}
	return errors.Join(errs...)
}

func isFree(nodes []*harness.Node, key string) error {
	for _, n := range nodes {
		if n.Denies("api", key) {
			return fmt.Errorf("%s blocks %s, whose override has ended", n.Name, key)
		}
	}
	return nil
}

// wantOverrides waits until all nodes deny the blocked keys and allow the free one, and checks that it stays so.
func (s *site) wantOverrides(nodes []*harness.Node, blocked []string, free string) {
	s.t.Helper()
	holds := func() error { return errors.Join(areBlocked(nodes, blocked...), isFree(nodes, free)) }
	s.within(10*time.Second, holds)
	s.throughout(3*time.Second, holds)
}

func damagedDisk(s *site) {
	nodes := s.form("n", 3)
	blocked := s.blockHundred(nodes)
	s.blockBriefly(nodes)
	s.live(overADay, nodes)

	nodes[2].Signal(syscall.SIGKILL)
	nodes[2].Wait()
	s.damageOverrides("n3")
	nodes[2] = s.start("n3", nodes[0].Gossip)
	nodes[2].AwaitLog("damaged")
	s.agree(nodes...)
	s.wantOverrides(nodes, blocked, "brief")
}

// damageOverrides overwrites 4 KiB among the overrides on a machine's disk.
func (s *site) damageOverrides(name string) {
	s.t.Helper()
	bucket := []byte("\x09overrides") // each record begins with the length and the name of its bucket
	for _, path := range testkit.Value(filepath.Glob(filepath.Join(s.disk(name), "murmurate.wal", "*"))) {
		content := testkit.Value(os.ReadFile(path))
		records := bytes.SplitAfter(content, bucket)
		if len(records) < 100 {
			continue
		}
		offset := len(bytes.Join(records[:20], nil))
		damaged := content[offset : offset+4096]
		s.t.Logf("damaging %d records of overrides", bytes.Count(damaged, bucket)+1)
		copy(damaged, bytes.Repeat([]byte{0xa5}, len(damaged)))
		testkit.Must(s.t, os.WriteFile(path, content, 0o600))
		return
	}
	s.t.Fatalf("no file of %s has the overrides", name)
}

func strangerJoins(s *site) {
	nodes := s.form("n", 3)
	blocked := s.blockHundred(nodes)
	seed, open := s.laterSeed()
	stranger := s.form("stranger", 1, seed)
	s.blockBriefly(stranger)
	s.live(overADay, nodes, stranger)
	testkit.Must(s.t, isFree(stranger, blocked[0]))

	open(nodes[0])
	nodes = append(nodes, stranger...)
	s.agree(nodes...)
	s.wantOverrides(nodes, blocked, "brief")
}

func overrideFromAYearAhead(s *site) {
	s.Machine("n1").SetError(year)
	nodes := s.form("n", 1)
	s.wantClockError(nodes[0], year)
	s.blockBriefly(nodes)
	s.unblock(nodes, "brief")
	s.Machine("n1").Correct()
	s.stop(nodes...)

	nodes = s.form("n", 2)
	s.live(overADay, nodes)
	fresh := s.start("n3", nodes[0].Gossip)
	nodes = append(nodes, fresh)
	s.agree(nodes...)
	fresh.SetOverride("api", "abuser", `{"blocked":true}`)
	s.wantOverrides(nodes, []string{"abuser"}, "brief")
}

// outliveVolumes forms a cluster of n1, n2 and the given volumes, and scales those down. It then removes
// the block of "pardoned" but not that of "abuser", and a day later replaces n1 and n2. It returns their
// replacements.
func (s *site) outliveVolumes(volumes ...string) []*harness.Node {
	s.t.Helper()
	nodes := s.form("n", 2+len(volumes))
	s.block(nodes, "pardoned", "abuser")
	for len(nodes) > 2 {
		s.stop(nodes[2])
		nodes = harness.Without(nodes, nodes[2])
		s.agree(nodes...)
	}
	s.unblock(nodes, "pardoned")
	s.live(overADay, nodes)

	for _, name := range []string{"new1", "new2"} {
		nodes = append(nodes, s.start(name, nodes[1].Gossip))
		s.agree(nodes...)
		s.stop(nodes[0])
		nodes = nodes[1:]
		s.agree(nodes...)
	}
	s.live(overADay, nodes)
	return nodes
}

// oldVolumesReturn starts the volumes at the same time. Each has the others among its seeds.
func oldVolumesReturn(volumes ...string) func(*site) {
	return func(s *site) {
		nodes := s.outliveVolumes(volumes...)
		seed, open := s.laterSeed()
		seeds := []string{seed}
		for _, name := range volumes {
			seeds = append(seeds, s.address(name))
		}
		var returned []*harness.Node
		for _, name := range volumes {
			returned = append(returned, s.spawn(name, seeds...))
		}

		// The volumes meet each other first, and agree that the block is in force.
		for _, n := range returned {
			n.Await(n.Listening, "listen")
			n.Eventually("meet the other volumes", func() bool { return n.Active() == len(returned) })
		}
		testkit.Must(s.t, areBlocked(returned, "pardoned"))

		open(nodes[0])
		nodes = append(nodes, returned...)
		s.agree(nodes...)
		s.wantOverrides(nodes, []string{"abuser"}, "pardoned")
	}
}

func overrideSetApart(s *site) {
	nodes := s.outliveVolumes("n3")
	seed, open := s.laterSeed()
	returned := s.spawn("n3", seed)
	returned.Await(returned.Listening, "listen")
	apart := []*harness.Node{returned}
	s.block(apart, "newcomer")
	testkit.Must(s.t, areBlocked(apart, "pardoned"), isFree(nodes, "newcomer"))

	open(nodes[0])
	nodes = append(nodes, returned)
	s.agree(nodes...)
	s.wantOverrides(nodes, []string{"abuser", "newcomer"}, "pardoned")
}

func stoppedForAMonth(s *site) {
	nodes := s.form("n", 3)
	blocked := s.blockHundred(nodes)
	nodes[0].SetOverride("api", "on-probation", `{"blocked":true,"expires_in":"1440h"}`)
	blocked = append(blocked, "on-probation")
	s.blockBriefly(nodes)
	s.live(overADay, nodes)

	s.stop(nodes...)
	s.Pass(31 * day)
	seeds := []string{s.address("n1"), s.address("n2"), s.address("n3")}
	for i, n := range nodes {
		nodes[i] = s.spawn(n.Name, seeds...)
	}
	for _, n := range nodes {
		n.AwaitReady()
	}
	s.agree(nodes...)
	s.wantOverrides(nodes, blocked, "brief")
}
