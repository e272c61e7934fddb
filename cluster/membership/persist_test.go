package membership

import (
	"strings"
	"testing"
	"time"
)

// lastSaved is what the Save of one node was given last.
type lastSaved struct{ state []byte }

func (s *lastSaved) option(o *Options) {
	o.Placement = s.state
	o.Save = func(state []byte) { s.state = state }
}

// After the whole cluster restarts, each node uses the saved placement from the start, so no
// node decides another's keys.
func TestPlacementSurvivesAFullRestart(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		var kept [3]lastSaved
		n1 := c.start("n1", 1, nil, kept[0].option)
		n2 := c.start("n2", 2, seedsOn(1), kept[1].option)
		n3 := c.start("n3", 3, seedsOn(1), kept[2].option)
		c.await(10*time.Second, "the cluster forms", formed("n1 n2 n3", n1, n2, n3))
		digest := n1.View().Digest
		for _, n := range []*testNode{n1, n2, n3} {
			n.Close() // as a crash, without a farewell
		}

		first := c.start("n1", 1, nil, kept[0].option)
		if first.View().Digest != digest || first.owners() != "n1 n2 n3" || !first.Readiness().Ready {
			t.Fatalf("n1 comes back and takes %q for owners", first.owners())
		}
		c.always(10*time.Second, "n1 leaves the others' keys alone", func() bool { return first.View().Digest == digest })
		second := c.start("n2", 2, seedsOn(1), kept[1].option)
		third := c.start("n3", 3, seedsOn(1), kept[2].option)
		c.always(10*time.Second, "nobody moves", func() bool {
			for _, n := range []*testNode{first, second, third} {
				if owners := n.View().Ring.Members(); len(owners) != 0 && n.View().Digest != digest {
					return false
				}
			}
			return true
		})
		c.await(time.Second, "all are ready", formed("n1 n2 n3", first, second, third))
	})
}

func TestUnreadablePlacementIsIgnored(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		for i, state := range [][]byte{[]byte("rubbish"), encodePlacement(2, nil)} {
			n := c.start("n1", 1, nil, func(o *Options) { o.Placement = state })
			if n.owners() != "n1" || strings.Count(c.log.String(), "cannot use the stored member list") != i+1 {
				t.Errorf("state %d: owners %q, log %s", i, n.owners(), c.log)
			}
			n.Close()
		}
	})
}

func TestAChangeDuringASlowSaveIsSavedAtTheStop(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		for range 10 { // select chooses at random between the change and the stop
			var kept lastSaved
			diskReady := make(chan struct{})
			n1 := c.start("n1", 1, nil, func(o *Options) {
				o.Save = func(state []byte) {
					<-diskReady
					kept.state = state
				}
			})
			time.Sleep(time.Millisecond) // the first save begins
			n2 := c.start("n2", 2, seedsOn(1))
			c.await(10*time.Second, "the cluster forms", formed("n1 n2", n1, n2))
			time.AfterFunc(time.Second, func() { close(diskReady) })
			n1.Close()
			n2.Close()

			restarted := c.start("n1", 1, nil, kept.option)
			if got := restarted.owners(); got != "n1 n2" {
				c.t.Fatalf("the owners after the restart are %q, want n1 and n2", got)
			}
			restarted.Close()
		}
	})
}
