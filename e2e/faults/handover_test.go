package faults

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// thrice admits three calls of each key, and then none for a day.
const (
	thrice = `policies:
  - name: thrice
    limits: [{algorithm: fixed_window, rate: 3/24h, align: first}]
`
	thriceBody = `{"policy":"thrice","key":%q}`
)

// handoverPolicies adds the policies of holdSlots and trackReceipts.
const handoverPolicies = thrice + `  - name: uploads
    limits: [{algorithm: concurrency, count: 2, ttl: 1h}]
  - name: tokens
    limits: [{algorithm: fixed_window, rate: 1000/24h, align: first}]
`

// Every node restarts under load. No check fails, no key gets a new limit, and slots stay taken.
func TestRollingRestartIsExact(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	rolls(t, 3, 1000, 500)
}

func rolls(t *testing.T, size, keys, perSecond int) {
	t.Helper()
	f := harness.StartCluster(t, harness.ClusterOptions{Size: size, Config: handoverPolicies})
	load := &harness.Traffic{PerSecond: perSecond, Keys: harness.NumberedKeys(keys), Body: thriceBody}
	load.Start(t, f.Nodes...)
	load.Turns(1)
	requireFull, renewAndRelease := holdSlots(t, f)
	f.Roll(func(n *harness.Node) {
		load.Add(n)
		requireFull()
	})
	renewAndRelease()
	load.Turns(3) // so that a fresh start would show
	load.Stop().RequireExact(t, 3)
}

// The cluster doubles under load, and shrinks to what it was. A receipt from before a change is
// settled once, whichever node has its counter by then.
func TestScalingIsExact(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	scales(t, 3, 1000, 500)
}

func scales(t *testing.T, size, keys, perSecond int) {
	t.Helper()
	f := harness.StartCluster(t, harness.ClusterOptions{Size: size, Config: handoverPolicies})
	load := &harness.Traffic{PerSecond: perSecond, Keys: harness.NumberedKeys(keys), Body: thriceBody}
	load.Start(t, f.Nodes...)
	load.Turns(1)
	take, settle := trackReceipts(t, f)

	take()
	for i := range size {
		load.Add(f.Start(fmt.Sprintf("n%d", size+i+1)))
	}
	settle("after the joins")
	settle("after the joins, once more")

	take()
	for _, n := range slices.Clone(f.Nodes[size:]) {
		f.Stop(n)
	}
	settle("after the leaves")
	settle("after the leaves, once more")

	load.Turns(3) // so that a fresh start would show
	load.Stop().RequireExact(t, 3)
}

// trackReceipts returns take, which gets a receipt for each of many keys, and settle, which sends
// all receipts to two nodes at once and requires that each counts once.
func trackReceipts(t *testing.T, f *harness.Cluster) (take func(), settle func(when string)) {
	const estimate, cost = 10, 25
	keys := harness.NumberedKeys(60) // some of which move each time
	receipts := make(map[string][]string)
	take = func() {
		t.Helper()
		for i, key := range keys {
			n := f.Nodes[i%len(f.Nodes)]
			status, got := n.Post("/v1/check", fmt.Sprintf(`{"policy":"tokens","key":%q,"cost":%d,"receipt":true}`, key, estimate))
			receipt, _ := got["receipt"].(string)
			if status != http.StatusOK || receipt == "" {
				t.Fatalf("%s: %d %v", key, status, got)
			}
			receipts[key] = append(receipts[key], receipt)
		}
	}
	settle = func(when string) {
		t.Helper()
		for i, key := range keys {
			for _, receipt := range receipts[key] {
				var both sync.WaitGroup
				for j := range 2 {
					n := f.Nodes[(i+j)%len(f.Nodes)]
					both.Go(func() {
						status, got := n.Post("/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":%d}`, receipt, cost))
						if status != http.StatusOK || got["source"] != "owner" {
							t.Errorf("%s, %s: %d %v", when, key, status, got)
						}
					})
				}
				both.Wait()
			}
			status, got := f.Nodes[0].Post("/v1/check", fmt.Sprintf(`{"policy":"tokens","key":%q,"peek":true}`, key))
			if want := 1000.0 - float64(cost*len(receipts[key])); status != http.StatusOK || got["remaining"] != want {
				t.Errorf("%s, %s: %v remain, want %v", when, key, got["remaining"], want)
			}
		}
	}
	return take, settle
}

// holdSlots takes both slots of many keys. requireFull requires that no key gets a third, and
// renewAndRelease that the concurrency leases still work.
func holdSlots(t *testing.T, f *harness.Cluster) (requireFull, renewAndRelease func()) {
	keys := harness.NumberedKeys(30)
	acquire := func(n *harness.Node, key string) (lease string) {
		t.Helper()
		status, got := n.Post("/v1/acquire", fmt.Sprintf(`{"policy":"uploads","key":%q}`, key))
		lease, _ = got["lease"].(string)
		if got["source"] != "owner" || (status == http.StatusOK) != (lease != "") {
			t.Fatalf("%s: %d %v", key, status, got)
		}
		return lease
	}
	leases := make(map[string][]string)
	for _, key := range keys {
		for i := range 2 {
			leases[key] = append(leases[key], acquire(f.Nodes[i], key))
		}
		if slices.Contains(leases[key], "") {
			t.Fatalf("%s has no two slots", key)
		}
	}
	requireFull = func() {
		t.Helper()
		for i, key := range keys {
			if acquire(f.Nodes[i%len(f.Nodes)], key) != "" {
				t.Errorf("%s has a third slot", key)
			}
		}
	}
	requireFull()

	renewAndRelease = func() {
		t.Helper()
		for i, key := range keys {
			n := f.Nodes[i%len(f.Nodes)]
			for _, lease := range leases[key] {
				if status, got := n.Post("/v1/renew", fmt.Sprintf(`{"lease":%q}`, lease)); status != http.StatusOK {
					t.Errorf("%s is not renewed: %d %v", key, status, got)
				}
			}
			if status, got := n.Post("/v1/release", fmt.Sprintf(`{"lease":%q}`, leases[key][0])); status != http.StatusOK || got["released"] != true {
				t.Errorf("%s is not released: %d %v", key, status, got)
			}
			if acquire(n, key) == "" {
				t.Errorf("%s: the slot that was released is not free", key)
			}
		}
		requireFull()
	}
	return requireFull, renewAndRelease
}

// The use of quotas outlives restarts one by one and a crash of all at once, and
// so does a reset.
func TestQuotasOutliveRestarts(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const config = `policies:
  - name: plan
    limits: [{algorithm: quota, rate: 100/year}]
`
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Config: config, Disks: true})
	used := harness.NumberedKeys(40)[:20]
	reset := harness.NumberedKeys(40)[20:]
	for i, key := range append(slices.Clone(used), reset...) {
		if a := f.Nodes[i%3].Check(fmt.Sprintf(`{"policy":"plan","key":%q,"cost":40}`, key)); !a.Allowed || a.Remaining != 60 {
			t.Fatalf("%s: %+v", key, a)
		}
	}
	hold := func(when string) {
		t.Helper()
		look := func(key string, want int64) {
			t.Helper()
			a := f.Nodes[0].Check(fmt.Sprintf(`{"policy":"plan","key":%q,"peek":true}`, key))
			if got := 100 - a.Remaining; got != want || a.Source != "owner" {
				t.Errorf("%s, %s: %d used as %s says, want %d", when, key, got, a.Source, want)
			}
		}
		for i := range used {
			look(used[i], 40)
			look(reset[i], 0)
		}
	}
	f.Roll(func(n *harness.Node) {
		if n.Name != "n2" {
			return
		}
		for i, key := range reset { // after counters have come from one disk to another
			resetKey(f.Nodes[i%3], "plan", key)
		}
		hold("after the reset")
	})
	hold("after a rolling restart")
	f.Crash()
	hold("after a crash of all")
}

// resetKey forgets what key has used of a policy's only limit.
func resetKey(n *harness.Node, policy, key string) {
	n.T.Helper()
	harness.Administer(n, new(any), "reset", key, "--policy", policy, "--limit", policy)
}
