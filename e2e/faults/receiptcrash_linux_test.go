package faults

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// Receipts and IDs of a quota outlive a crash of every node, also after they have moved to
// nodes that joined later.
func TestReceiptsAndIDsSurviveACrash(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) { crashWithReceipts(t, size) })
	}
}

func crashWithReceipts(t *testing.T, size int) {
	c := newQuotaCluster(t, 1, 0)
	post := func(path, body string) map[string]any {
		t.Helper()
		status, got := c.Nodes[0].Post(path, body)
		if status != http.StatusOK {
			t.Fatalf("%s %s: %d %v", path, body, status, got)
		}
		return got
	}
	take := func(key, more string) map[string]any {
		return post("/v1/check", fmt.Sprintf(`{"policy":"plan","key":%q,"cost":100%s}`, key, more))
	}
	settle := func(receipt any, cost int) {
		post("/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":%d}`, receipt, cost))
	}

	// Each case returns what to do after the crash, and says what must then be charged.
	cases := map[string]struct {
		before func(key string) (after func())
		want   int
	}{
		"refund": {want: 30, before: func(key string) func() {
			receipt := take(key, `,"receipt":true`)["receipt"]
			return func() { settle(receipt, 30) }
		}},
		"repeated refund": {want: 130, before: func(key string) func() {
			take(key, "")
			receipt := take(key, `,"receipt":true`)["receipt"]
			settle(receipt, 30)
			return func() { settle(receipt, 30) }
		}},
		"repeated extra cost": {want: 150, before: func(key string) func() {
			receipt := take(key, `,"receipt":true`)["receipt"]
			settle(receipt, 150)
			return func() { settle(receipt, 150) }
		}},
		"refund after a reset": {want: 100, before: func(key string) func() {
			receipt := take(key, `,"receipt":true`)["receipt"]
			resetKey(c.Nodes[0], "plan", key)
			take(key, "")
			return func() { settle(receipt, 30) }
		}},
		"repeated id": {want: 30, before: func(key string) func() {
			take(key, `,"receipt":true,"id":"job-1"`)
			return func() {
				other := fmt.Sprintf(`{"policy":"plan","key":%q,"cost":99,"id":"job-1"}`, key)
				if status, got := c.Nodes[0].Post("/v1/check", other); status != http.StatusBadRequest {
					t.Errorf("a repeat with another cost got %d %v", status, got)
				}
				settle(take(key, `,"receipt":true,"id":"job-1"`)["receipt"], 30)
			}
		}},
	}
	after := make(map[string]func())
	prepare := func(batch string) {
		for name, test := range cases {
			for _, key := range harness.NumberedKeys(6) {
				after[name+batch+key] = test.before(name + batch + key)
			}
		}
	}
	prepare(" early ")
	for len(c.Nodes) < size {
		c.Start(c.freshName())
	}
	c.settle()
	prepare(" late ")

	c.StartAll(c.KillAll()...)
	c.settle()
	for name, test := range cases {
		for _, batch := range []string{" early ", " late "} {
			for _, key := range harness.NumberedKeys(6) {
				key = name + batch + key
				after[key]()
				if used := manyQuotasLimit - int(c.take(c.Nodes[0], "plan", key, 0).Remaining); used != test.want {
					t.Errorf("%s: %d are charged, want %d", key, used, test.want)
				}
			}
		}
	}
}
