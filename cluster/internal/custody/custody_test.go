package custody

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/clustertest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// thousand does not refill during a test.
var thousand = limiter.Limit{Name: "l", Algorithm: limiter.FixedWindow, Align: limiter.AlignFirst, Count: 1000, Period: 24 * time.Hour}

// keeper is a node that has counters and nothing else.
type keeper struct {
	mu      sync.Mutex
	custody *Custody
	table   *limiter.Table
	owner   *Owner
	epoch   uint64 // of the newest view that it was given
}

// keepers are custodies that bring each other parcels, which take their time, and
// whose answers get lost.
type keepers struct {
	t      *testing.T
	random *rand.Rand
	loss   atomic.Int64 // of answers, in percent
	of     map[string]*keeper
	epoch  uint64
}

// road is the Peer that leads from one keeper to another.
type road struct {
	clustertest.Peer
	keepers  *keepers
	from, to string
}

func (r *road) Reachable() bool { return r.keepers.of[r.to] != nil }

func (r *road) Post(_ context.Context, deadline time.Time, parcel []byte) ([]byte, error) {
	parcel = append([]byte(nil), parcel...)
	r.keepers.pass()
	to := r.keepers.of[r.to]
	if to == nil {
		return nil, base.ErrNotSent
	}
	answer := to.custody.Receive(r.from, parcel)
	r.keepers.pass()
	if r.keepers.random.Int64N(100) < r.keepers.loss.Load() {
		time.Sleep(time.Until(deadline))
		return nil, context.DeadlineExceeded
	}
	return answer, nil
}

func (k *keepers) pass() { time.Sleep(time.Duration(k.random.IntN(3000)) * time.Microsecond) }

func newKeepers(t *testing.T, seed uint64) *keepers {
	return &keepers{t: t, random: rand.New(&shared{source: rand.NewPCG(seed, 0)}), of: map[string]*keeper{}}
}

// shared is a source of random numbers for several goroutines.
type shared struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *shared) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}

func (k *keepers) start(id string) {
	table := limiter.NewTable(limiter.TableOptions{Partitions: ring.Partitions, Closed: true})
	clock := base.NewClock()
	c := New(Options{Table: table, Clock: clock})
	k.t.Cleanup(c.Close)
	k.of[id] = &keeper{custody: c, table: table, owner: NewOwner(OwnerOptions{Table: table, Clock: clock, Custody: c})}
}

// place gives the partitions to the members with the given ids, and tells each
// keeper after a while.
func (k *keepers) place(ids ...string) {
	k.t.Helper()
	r, err := ring.Build(ids)
	if err != nil {
		k.t.Fatal(err)
	}
	k.epoch++
	for id, node := range k.of {
		sessions := map[string]base.Peer{}
		v := &base.View{Self: id, Role: base.RoleOwner, Ring: r, Digest: r.Digest(), Epoch: k.epoch, Sessions: sessions}
		for other := range k.of {
			if other != id {
				sessions[other] = &road{keepers: k, from: id, to: other}
				v.Holders = append(v.Holders, other)
			}
		}
		time.AfterFunc(time.Duration(k.random.IntN(5000))*time.Microsecond, func() { node.follow(v) })
	}
}

// follow gives a view to a keeper that has not got a newer one.
func (n *keeper) follow(v *base.View) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if v.Epoch > n.epoch {
		n.epoch = v.Epoch
		n.custody.Follow(v)
	}
}

// take charges one unit of the key wherever its counters are, and reports who
// had them.
func (k *keepers) take(key uint64) (holders []string) {
	for id, node := range k.of {
		call, results := clustertest.Take(limiter.Subject{Lo: key}, thousand)
		if _, err := node.owner.Do(call, results); err == nil {
			holders = append(holders, id)
		}
	}
	return holders
}

// used is what the key's one counter has counted.
func (k *keepers) used(key uint64) int64 {
	for _, node := range k.of {
		call, results := clustertest.Take(limiter.Subject{Lo: key}, thousand)
		call.Op = limiter.Peek
		if _, err := node.owner.Do(call, results); err == nil {
			return 1000 - results[0].Remaining
		}
	}
	return -1
}

// Members come and go, their words cross, and answers get lost: at no instant two
// nodes have a key, in the end its owner has it, and no unit is lost or doubled.
func TestOneKeeperAtATime(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				k := newKeepers(t, seed)
				for _, id := range []string{"a", "b", "c", "d"} {
					k.start(id)
				}
				k.place("a")
				time.Sleep(3 * time.Second)
				k.loss.Store(20)
				charged := map[uint64]int64{}
				for range 30 {
					ids := []string{"a", "b", "c", "d"}
					k.random.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
					k.place(ids[:1+k.random.IntN(len(ids))]...)
					for range k.random.IntN(100) {
						time.Sleep(time.Duration(k.random.IntN(1000)) * time.Microsecond)
						key := k.random.Uint64N(50)
						holders := k.take(key)
						if len(holders) > 1 {
							t.Fatalf("%v all have the key %d", holders, key)
						}
						charged[key] += int64(len(holders))
					}
				}
				k.loss.Store(0)
				time.Sleep(5 * time.Second)
				for key, want := range charged {
					if got := k.used(key); got != want {
						t.Errorf("key %d has used %d, and was charged %d", key, got, want)
					}
				}
				for id, node := range k.of {
					if !node.custody.Settled() {
						t.Errorf("%s lacks partitions", id)
					}
				}
			})
		})
	}
}
