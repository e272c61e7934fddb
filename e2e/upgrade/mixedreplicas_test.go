//go:build full

package upgrade

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// listedKey is what the callers know of a key's log, slots, open receipts and sorted set.
type listedKey struct {
	name             string
	logged, charged  int64
	leases, receipts []string
	members          []string
}

const listedEstimate = 5

// TestDeployReplicasBesideTheLastRelease changes lists at random in a cluster of both releases, while
// nodes stall and one joins. Then a node is killed, and its replicas must have every element.
func TestDeployReplicasBesideTheLastRelease(t *testing.T) {
	harness.Deployment(t)
	old := harness.BuildCommit(t, harness.LastRelease)
	for seed, killed := range []string{"old", "new"} {
		t.Run(killed+"_is_killed", func(t *testing.T) {
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			f := harness.StartCluster(t, harness.ClusterOptions{Size: 2, Config: rolloutPolicies, Disks: true, Each: func(s *harness.Setup) {
				s.Args = append(s.Args, "--redis", "127.0.0.1:0")
				if s.Name == "n1" {
					s.Program = old
				}
			}})
			victim := f.Nodes[seed]
			via := f.Nodes[1-seed]
			sets := harness.NewRedisClient(t, &redis.Options{Addr: via.Address("redis"), MaxRetries: -1})
			var keys []*listedKey
			for _, name := range harness.NumberedKeys(12) {
				keys = append(keys, &listedKey{name: name})
			}
			for step := range 3000 {
				keys[random.IntN(len(keys))].change(t, random, via, sets)
				switch {
				case step == 1000:
					f.Start("n3")
				case step%400 == 0:
					stalled := f.Nodes[random.IntN(len(f.Nodes))]
					stalled.Signal(harness.SigStop)
					time.AfterFunc(60*time.Millisecond, func() { stalled.Signal(harness.SigCont) })
				}
			}
			f.Agree()
			time.Sleep(time.Second) // a crash may lose the last changes
			victim.Signal(syscall.SIGKILL)
			victim.Wait()
			for _, k := range keys {
				k.verify(t, via, sets)
			}
		})
	}
}

func (k *listedKey) change(t *testing.T, random *rand.Rand, n *harness.Node, sets *redis.Client) {
	t.Helper()
	post := func(path, format, argument string) string {
		token, err := postToOwner(n, path, fmt.Sprintf(format, argument))
		testkit.Must(t, err)
		return token
	}
	removeAny := func(list *[]string) string {
		i := random.IntN(len(*list))
		removed := (*list)[i]
		*list = slices.Delete(*list, i, i+1)
		return removed
	}
	switch choice := random.IntN(12); {
	case choice == 0 && len(k.leases) > 0:
		post("/v1/release", `{"lease":%q}`, removeAny(&k.leases))
	case choice == 1 && len(k.leases) > 0:
		post("/v1/renew", `{"lease":%q}`, k.leases[0])
	case choice < 4:
		k.leases = append(k.leases, post("/v1/acquire", `{"policy":"slots","key":%q}`, k.name))
	case choice == 4 && len(k.receipts) > 0:
		post("/v1/settle", `{"receipt":%q,"cost":1}`, removeAny(&k.receipts))
		k.charged++
	case choice < 7:
		body := `{"policy":"settled","key":%q,"receipt":true,"cost":` + strconv.Itoa(listedEstimate) + `}`
		k.receipts = append(k.receipts, post("/v1/check", body, k.name))
	case choice == 7 && len(k.members) > 0:
		testkit.Must(t, sets.ZRem(t.Context(), k.name, removeAny(&k.members)).Err())
	case choice < 10:
		member := fmt.Sprintf("%0400d", random.Uint64()) // long, so that the set is a large value
		testkit.Must(t, sets.ZAdd(t.Context(), k.name, redis.Z{Member: member}).Err())
		k.members = append(k.members, member)
	default:
		post("/v1/check", `{"policy":"log","key":%q}`, k.name)
		k.logged++
	}
}

// verify compares the counts, and then frees each slot and refunds each receipt.
func (k *listedKey) verify(t *testing.T, n *harness.Node, sets *redis.Client) {
	t.Helper()
	wantLeft := func(policy string, want int64) {
		var a harness.Answer
		n.Eventually("decide "+policy, func() bool {
			a = n.Check(fmt.Sprintf(`{"policy":%q,"key":%q,"peek":true}`, policy, k.name))
			return a.Source == "owner" || a.Source == "standby"
		})
		if a.Remaining != want {
			t.Errorf("%s of %s has %d left, want %d", policy, k.name, a.Remaining, want)
		}
	}
	wantLeft("log", rolloutLogLimit-k.logged)
	wantLeft("slots", rolloutLogLimit-int64(len(k.leases)))
	wantLeft("settled", rolloutLimit-k.charged-listedEstimate*int64(len(k.receipts)))
	for _, lease := range k.leases {
		n.Post("/v1/release", fmt.Sprintf(`{"lease":%q}`, lease))
	}
	for _, receipt := range k.receipts {
		n.Post("/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":0}`, receipt))
	}
	wantLeft("slots", rolloutLogLimit)
	wantLeft("settled", rolloutLimit-k.charged)

	slices.Sort(k.members)
	members, err := sets.ZRange(t.Context(), k.name, 0, -1).Result()
	if err != nil || !slices.Equal(members, k.members) {
		t.Errorf("the set %s differs, with %d members in place of %d: %v", k.name, len(members), len(k.members), err)
	}
}
