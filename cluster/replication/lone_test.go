package replication

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// loneParent stands in for the Driver, so that a test can build one part alone. The node has one partition.
type loneParent struct {
	*env
	// events are those that the part has posted for the machine.
	events []ownership.Event
	stop   context.CancelFunc
}

// newLoneParent returns the parent of a node with the given disk, which may be nil.
func newLoneParent(t *testing.T, store ledger.Store) *loneParent {
	t.Helper()
	system := cluster.NewSystem(cluster.NewClock())
	o := Options{
		Table:      limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 100, Partitions: 1, Closed: true, Track: true}),
		Replicas:   limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 100, Partitions: 1, Closed: true}),
		Logger:     slog.New(slog.DiscardHandler),
		Simulation: &Simulation{System: system, Scale: fullScale},
	}
	o.Simulation.Scale.Partitions = 1

	var err error
	o.Ledger, err = ledger.Load(ledger.Host{Store: store, System: system, Partitions: 1})
	testkit.Must(t, err)
	o.Ledger.Start(ledger.Options{Table: o.Table, Replicas: o.Replicas})
	t.Cleanup(o.Ledger.Close)

	ctx, stop := context.WithCancel(t.Context())
	p := &loneParent{stop: stop}
	p.env = newEnv(ctx, o, p)
	return p
}

func (p *loneParent) update(change func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	return true
}

func (*loneParent) hasMachineLocked() bool { return true }

func (p *loneParent) postLocked(e ownership.Event) { p.events = append(p.events, e) }

func (p *loneParent) authorityLocked() *routing { return p.published.Load() }

// become gives the node the identity and the authority of one of the pair that agreedPair returns.
func (p *loneParent) become(t *testing.T, role ownership.Role) {
	t.Helper()
	for self, a := range agreedPair(t) {
		if a.Role(ownership.Primary, 0) == role {
			p.self = self
			p.published.Store(&routing{Authority: a, owned: [2]*limiter.Table{p.o.Table}})
			return
		}
	}
	t.Fatalf("no member has role %d", role)
}

var (
	loneOwner   = ownership.Process{ID: 1, Instance: 1}
	loneReplica = ownership.Process{ID: 2, Instance: 1}
)

// agreedPair steps two ownership machines until loneOwner has the only partition, and loneReplica its replica.
func agreedPair(t *testing.T) map[ownership.Process]*ownership.Authority {
	t.Helper()
	type delivery struct {
		to    ownership.ID
		event ownership.Event
	}
	machines := make(map[ownership.ID]*ownership.Machine)
	for name, self := range map[string]ownership.Process{"a": loneOwner, "b": loneReplica} {
		m, err := ownership.New(0, ownership.Options{
			Self: ownership.Identity{Process: self, Name: name}, Partitions: 1,
			Timing: ownership.NewTiming(defaultDeadline, 0), Disk: new(ownership.Disk),
		})
		testkit.Must(t, err)
		machines[self.ID] = m
	}

	queue := []delivery{{1, ownership.Bootstrap{Wall: 1}}, {1, ownership.Peers{Live: []ownership.ID{2}}}, {2, ownership.Peers{Live: []ownership.ID{1}}}}
	for now := time.Millisecond; now < time.Second; now += 10 * time.Millisecond {
		queue = append(queue, delivery{1, ownership.Tick{}}, delivery{2, ownership.Tick{}})
		for ; len(queue) > 0; queue = queue[1:] {
			self := queue[0].to
			out := machines[self].Step(now, queue[0].event)
			for _, m := range slices.Clone(out.Messages) {
				queue = append(queue, delivery{m.To.ID, &m})
			}
			for _, request := range out.Place {
				queue = append(queue, delivery{self, ownership.Placed{Version: request.Version, Homes: []string{"a"}}})
			}
			if out.Save != nil {
				queue = append(queue, delivery{self, ownership.Saved{Serial: out.Save.Serial}})
			}
		}
	}
	return map[ownership.Process]*ownership.Authority{loneOwner: machines[1].Authority(), loneReplica: machines[2].Authority()}
}
