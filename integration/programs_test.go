package integration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/testcluster"
)

func init() { keyspace.NewRunner = func() keyspace.Runner { return logRunner{} } }

const logLimit = 100

// logRunner appends a program's body to a log of up to logLimit words, and replies with the log.
// A body that begins with "slow" takes a millisecond.
type logRunner struct{}

func (logRunner) Run(p *keyspace.Program, within time.Duration) bool {
	if strings.HasPrefix(string(p.Body), "slow") {
		if within == 0 {
			return false
		}
		time.Sleep(time.Millisecond)
	}
	v := &p.Values[0]
	if len(p.Body) > 0 && strings.Count(v.Data, " ") < logLimit {
		v.Kind = keyspace.String
		v.Data = v.Data + " " + string(p.Body)
	}
	p.Reply = append(p.Reply, v.Data...)
	return true
}

func appendWord(t *testing.T, n *testcluster.Node, key limiter.Subject, word string) (log []string, source limiter.Source) {
	t.Helper()
	all := []decide.Execution{{Tag: key.Lo, Program: keyspace.Program{Keys: []uint64{key.Hi}, Body: []byte(word)}}}
	(*node.Node)(n.Node).Engine().Execute(t.Context(), new(decide.Pass), all)
	x := &all[0]
	if x.Err != nil || x.Program.Status != keyspace.Done {
		t.Errorf("%.20q at %s: status %d, %v", word, n.Name(), x.Program.Status, x.Err)
	}
	return strings.Fields(string(x.Program.Reply)), x.Source
}

func TestParallelProgramsAreAtomic(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		key := counterKey(c.Node("n1"), 0)
		padding := strings.Repeat("x", 5000) // the log ends near the size limit
		var (
			calls  sync.WaitGroup
			places [logLimit]int
		)
		for i := range places {
			calls.Go(func() {
				log, _ := appendWord(t, c.Nodes()[i%3], key, fmt.Sprint([]string{"slow", "quick"}[i%2], i, padding))
				places[i] = len(log)
			})
		}
		calls.Wait()
		slices.Sort(places[:])
		if len(slices.Compact(places[:])) != logLimit {
			t.Errorf("the words got the places %v", places)
		}
	})
}

// No fault makes a program fail or stores it twice, and the excess stays within the documented bound.
func TestProgramsUnderFaults(t *testing.T) {
	t.Parallel()
	const (
		keys     = 8
		interval = 50 * time.Millisecond // so one call can be unreplicated, and one in flight
		lasts    = 5 * time.Second
	)
	cut := func(a string, b ...string) func(*testcluster.Cluster) {
		return func(c *testcluster.Cluster) { c.Cut([]string{a}, b); time.Sleep(lasts); c.Heal() }
	}
	faults := []struct {
		name   string
		excess int
		play   func(c *testcluster.Cluster)
	}{
		{"kill", 2, func(c *testcluster.Cluster) { c.Kill("n3"); time.Sleep(time.Second); c.Restart("n3") }},
		{"restart", 0, func(c *testcluster.Cluster) { c.Stop("n3"); c.Restart("n3") }},
		{"late reply", 0, func(c *testcluster.Cluster) { c.Stall("n3", 250*time.Millisecond) }},
		{"late reply of a replaced owner", 1, func(c *testcluster.Cluster) { c.Stall("n3", 600*time.Millisecond) }},
		{"hang", 2, func(c *testcluster.Cluster) { c.Stall("n3", 1200*time.Millisecond) }},
		{"lost replies", 2, func(c *testcluster.Cluster) {
			c.CutOneWay([]string{"n3"}, []string{"n1", "n2"})
			time.Sleep(lasts)
			c.Heal()
		}},
		{"split", logLimit, cut("n1", "n2", "n3")},
		{"broken link", logLimit, cut("n1", "n3")},
	}
	for _, fault := range faults[:testkit.Pick(t, 1, len(faults))] {
		t.Run(fault.name, func(t *testing.T) {
			testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
				callers := []*testcluster.Node{c.Node("n1"), c.Node("n2")}
				c.Delay(time.Millisecond, time.Millisecond)
				var (
					timer    callTimer
					load     sync.WaitGroup
					admitted [keys]int
				)
				for k := range keys {
					load.Go(func() {
						for i := range 4 * logLimit {
							n := callers[i%2]
							word := fmt.Sprint(i)
							began := time.Now()
							if log, _ := appendWord(t, n, counterKey(n, k), word); slices.Contains(log, word) {
								admitted[k]++
							}
							timer.record(began)
							time.Sleep(interval)
						}
					})
				}
				time.Sleep(interval * logLimit / 2)
				fault.play(c)
				load.Wait()
				if fault.name != "restart" { // an orderly restart need not delay any call
					timer.wantDelay(t, 10*time.Millisecond)
				}
				t.Log("admitted:", admitted)
				for k, n := range admitted {
					log, source := appendWord(t, callers[0], counterKey(callers[0], k), "")
					slices.Sort(log)
					if words := len(slices.Compact(log)); n < logLimit || n > logLimit+fault.excess || words != logLimit || !source.Whole() {
						t.Errorf("key %d admitted %d, and has %d different words at the %v", k, n, words, source)
					}
				}
			})
		})
	}
}

// An outage that has ended must not keep programs from waiting for a later failover.
func TestProgramsWaitForAFailoverAfterAStall(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		own := counterOf(n, "n1")
		theirs := counterOf(n, "n3")
		c.Pause("n2")
		c.Pause("n3")
		time.Sleep(330 * time.Millisecond) // the lease has lapsed
		appendWord(t, n, own, "a")
		c.Resume("n2")
		c.Resume("n3")
		time.Sleep(3 * time.Second)
		c.Kill("n3")
		time.Sleep(20 * time.Millisecond)
		if _, source := appendWord(t, n, theirs, "b"); !source.Whole() {
			t.Errorf("the program ran at the %v", source)
		}
	})
}

// A local copy could start empty, and so would renew the limit that the program keeps.
func TestALateProgramDoesNotRunOnACopy(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 2, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		key := counterOf(n, "n2")
		c.Delay(40*time.Millisecond, 0)
		time.Sleep(3 * time.Second)

		hurried, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		all := []decide.Execution{{Tag: key.Lo, Program: keyspace.Program{Keys: []uint64{key.Hi}, Body: []byte("a")}}}
		(*node.Node)(n.Node).Engine().Execute(hurried, new(decide.Pass), all)
		if !errors.Is(all[0].Err, decide.ErrLate) {
			t.Errorf("got %v from the %v, want ErrLate", all[0].Err, all[0].Source)
		}
	})
}

// A node that is cut off counts on from its replicas, and does not take their values for counters.
func TestProgramsWithoutAMajority(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 2, func(t *testing.T, c *testcluster.Cluster) {
		defer recovery.Require(t, c)
		n := c.Node("n2")
		key := counterOf(n, "n1")
		appendWord(t, n, key, "a")
		time.Sleep(time.Second)
		c.Cut([]string{"n1"}, []string{"n2"})
		if got := runOp(t, n, key, opGet); !got.Result.NeedsProgram {
			t.Errorf("a Get: %+v", got)
		}
		appendWord(t, n, key, "b")
		began := time.Now()
		if log, _ := appendWord(t, n, key, "c"); !slices.Equal(log, []string{"a", "b", "c"}) || time.Since(began) > 0 {
			t.Errorf("the log is %q after %v", log, time.Since(began))
		}
	})
}
