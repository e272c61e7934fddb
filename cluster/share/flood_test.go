package share

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

// shareFlood is what each invented key does in a share of 40 units.
type shareFlood struct {
	name      string
	mostCalls int
	cost      int64
	receipts  bool
}

// A share stays bounded in a flood of any shape, denies no light user, and frees no spent key too early.
func TestShareUnderFloods(t *testing.T) {
	t.Parallel()
	shapes := []shareFlood{{"once", 1, 1, false}, {"spent", 1, 40, false}, {"long_logs", 24, 1, false}, {"receipts", 6, 1, true}}
	for _, a := range limiter.Algorithms() {
		if a == limiter.Concurrency { // slots in use are never forgotten
			continue
		}
		for i, shape := range shapes {
			t.Run(fmt.Sprint(a, "/", shape.name), func(t *testing.T) {
				if a != limiter.TokenBucket && a != limiter.SlidingLog {
					testkit.FullOnly(t)
				}
				synctest.Test(t, func(t *testing.T) { shape.play(t, a, rand.New(rand.NewPCG(uint64(a), uint64(i)))) })
			})
		}
	}
}

func (shape shareFlood) play(t *testing.T, a limiter.Algorithm, random *rand.Rand) {
	const api, login = 1, 2
	maxKeys := 500 + random.IntN(500)
	table := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: maxKeys})
	view := clustertest.View(t, nil, "a", "b", "c")
	share := NewShare(table, cluster.NewClock(), func() *cluster.View { return view })

	limit := limiter.Limit{Name: "l", Algorithm: a, Count: 120, Period: 24 * time.Hour}
	if a == limiter.TokenBucket || a == limiter.LeakyBucket {
		limit.Burst = 120
	}
	newKey := func(group uint32) *limiter.Call {
		call, _ := clustertest.Take(limiter.Subject{Hi: random.Uint64(), Lo: random.Uint64()}, limit)
		call.Charges[0].Group = group
		return call
	}
	try := func(call *limiter.Call, times int) int {
		return admitted(t, share, call, make([]limiter.Result, 1), times)
	}

	guesser, abuser := newKey(login), newKey(api)
	whole := try(guesser, 50)
	try(abuser, 50)
	for n := range 3 * maxKeys {
		call := newKey(api)
		call.Charges[0].Cost = shape.cost
		for range 1 + random.IntN(shape.mostCalls) {
			if shape.receipts {
				call.Receipt = limiter.ReceiptID{Hi: random.Uint64(), Lo: random.Uint64()}
			}
			if try(call, 1) != 1 {
				t.Fatalf("key %d was denied within its share", n)
			}
		}
		if table.Len() > maxKeys {
			t.Fatalf("the share has %d entries, want at most %d", table.Len(), maxKeys)
		}
	}

	if try(guesser, 1) != 0 {
		t.Error("the flood freed a spent key of another policy")
	}
	if shape.cost == 1 && try(abuser, 1) != 0 {
		t.Error("a flood of lighter keys freed a spent key")
	}
	for _, group := range []uint32{api, login} {
		if got := try(newKey(group), 50); got != whole || got == 50 {
			t.Errorf("a new abuser in group %d got %d of 50, want %d", group, got, whole)
		}
	}
}
