package membership

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

func TestBootSetAgreesWithAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	table := newGossipTable("self")
	model := make(map[string]boot)
	for step := range uint64(2000) {
		id := fmt.Sprint("n", random.IntN(6))
		b := boot{name: fmt.Sprint(id, "/", random.IntN(3)), Member: cluster.Member{ID: id, Incarnation: step}}
		b.Role = []cluster.Role{cluster.RoleOwner, cluster.RoleClient}[random.IntN(2)]
		b.State = []cluster.State{cluster.StateJoining, cluster.StateActive}[random.IntN(2)]
		b.note = []string{"", "\x00\x00", "\x00a", "b\x00"}[random.IntN(4)]
		if random.IntN(2) == 0 {
			table.live.put(b)
			model[b.name] = b
		} else {
			table.live.remove(b.name)
			delete(model, b.name)
		}

		want := sortedBoots(model)
		if got := table.boots(); !slices.Equal(got, want) {
			t.Fatalf("step %d: got %v, want %v", step, got, want)
		}
		clients := 0
		notes := make(map[string]string)
		owners := currentBoots(table.ownerBoots())
		for id, current := range currentBoots(want) {
			if current.Role == cluster.RoleClient && id != "n0" {
				clients++
			}
			if strings.ContainsAny(current.note, "ab") && id != "n0" {
				notes[id] = current.note
			}
			got, listed := owners[id]
			if (listed || current.Role == cluster.RoleOwner) && got != current {
				t.Fatalf("step %d: %v represents %s, want %v", step, got, id, current)
			}
		}
		if got := table.clientsExcept("n0"); got != clients {
			t.Fatalf("step %d: got %d clients, want %d", step, got, clients)
		}
		if got := table.notesExcept("n0"); !maps.Equal(got, notes) {
			t.Fatalf("step %d: got the notes %q, want %q", step, got, notes)
		}
	}
}

// BenchmarkClientJoin measures what a node does with its table when a client joins, which should
// hardly depend on the size of the fleet.
func BenchmarkClientJoin(b *testing.B) {
	for _, size := range []int{25, 1000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			table := newGossipTable("self")
			add := func(id string, role cluster.Role) {
				table.live.put(boot{name: id, note: "\x00", Member: cluster.Member{ID: id, Role: role}})
			}
			for i := range 5 {
				add(fmt.Sprint("owner", i), cluster.RoleOwner)
			}
			for i := range size {
				add(fmt.Sprint("client", i), cluster.RoleClient)
			}
			for b.Loop() {
				add("client5", cluster.RoleClient)
				table.notesExcept("self")
				table.ownerBoots()
			}
		})
	}
}

// addClients puts clients into the gossip table of m, and returns their addresses.
func addClients(m *Membership, count int) (seeds []target) {
	m.table.mu.Lock()
	defer m.table.mu.Unlock()
	for i := range count {
		b := boot{name: fmt.Sprint(i), gossip: fmt.Sprintf("10.9.0.%d:7381", i)}
		b.Member = cluster.Member{ID: b.name, Role: cluster.RoleClient, State: cluster.StateActive}
		m.table.live.put(b)
		seeds = append(seeds, target{addr: b.gossip})
	}
	return seeds
}

func TestSeedsThatAreKnownClientsAreThinned(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n := c.start("n1", 1, nil)
		unknown := target{addr: "10.9.1.1:7381"}
		seeds := append(addClients(n.Membership, 40), unknown)
		if got := n.roundTargets(seeds); len(got) > 1+maxConnectedSeeds || !slices.Contains(got, unknown) {
			t.Errorf("got %v, want the unknown address and at most %d clients", got, maxConnectedSeeds)
		}
	})
}

func TestManyClientsTakeTurnsToContactAMissingSeed(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n := c.start("n1", 1, []string{"10.9.1.1:7381"}, func(o *Options) { o.Role = cluster.RoleClient })
		const rounds = 1000
		contacts := func() (count int) {
			for range rounds {
				time.Sleep(time.Microsecond) // the time seeds the choice
				count += len(n.roundTargets([]target{{addr: "10.9.1.1:7381"}}))
			}
			return count
		}

		addClients(n.Membership, 15)
		if got := contacts(); got != rounds {
			t.Errorf("with 15 peers, got %d contacts in %d rounds, want one in each", got, rounds)
		}
		addClients(n.Membership, 80)
		if got := contacts(); got < rounds/20 || got > rounds/5 {
			t.Errorf("with 80 peers, got %d contacts in %d rounds, want about a tenth", got, rounds)
		}
	})
}
