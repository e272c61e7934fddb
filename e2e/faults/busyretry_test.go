package faults

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

const retryPolicies = `policies:
  - name: api
    limits: [{algorithm: sliding_log, rate: 100/h}]
  - name: quota
    limits: [{algorithm: quota, rate: 100/year}]
  - name: slot
    limits: [{algorithm: concurrency, count: 1, ttl: 5m}]
`

// A node pauses. For each policy, 20 callers time out there and retry at another node with
// the same id. The paused node executes the first attempts when it resumes.
func TestBusyRetriesWithID(t *testing.T) {
	harness.Busy(t)
	t.Parallel()
	t.Run("during the pause", func(t *testing.T) { retryAtAnotherNode(t, false) })
	t.Run("after the pause", func(t *testing.T) { retryAtAnotherNode(t, true) })
}

func retryAtAnotherNode(t *testing.T, afterPause bool) {
	c := newTrial(t, harness.ClusterOptions{Size: 3, Disks: true, Config: retryPolicies})
	paused := c.Nodes[0]
	other := c.Nodes[1]
	type caller struct{ policy, key, path, body, lease string }
	var all []*caller
	for policy, path := range map[string]string{"api": "/v1/check", "quota": "/v1/check", "slot": "/v1/acquire"} {
		for i, count := range []int{6, 7, 7} {
			for _, key := range c.keysOwnedBy(c.Nodes[i], policy, count) {
				all = append(all, &caller{policy: policy, key: key, path: path, body: fmt.Sprintf(`{"policy":%q,"key":%q,"id":"job-1"}`, policy, key)})
			}
		}
	}
	impatient := &http.Client{Timeout: 300 * time.Millisecond, Transport: harness.Client.Transport}
	paused.Signal(harness.SigStop)
	var running sync.WaitGroup
	for _, u := range all {
		running.Go(func() {
			req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+paused.HTTP+u.path, strings.NewReader(u.body))
			if resp, err := impatient.Do(req); err == nil {
				_ = resp.Body.Close()
				t.Errorf("the paused node answered %s", resp.Status)
			}
		})
	}
	running.Wait()
	if afterPause {
		paused.Signal(harness.SigCont)
		time.Sleep(time.Second)
	}
	for _, u := range all {
		running.Go(func() {
			a, err := harness.Send(other.HTTP, u.path, u.body)
			u.lease = a.Lease
			if !a.Allowed {
				t.Errorf("the retry of %s was not admitted: %+v, %v", u.body, a, err)
			}
		})
	}
	running.Wait()
	paused.Signal(harness.SigCont)
	c.Agree()

	groups := make(map[string]*callers)
	for _, policy := range []string{"api", "quota", "slot"} {
		groups[policy] = &callers{name: policy, policy: policy, limit: 100}
	}
	for _, u := range all {
		groups[u.policy].record(u.key, harness.Answer{Allowed: true})
	}
	c.requireCharged(groups["api"], groups["quota"], groups["slot"])
	for _, u := range all {
		if u.lease == "" {
			continue
		}
		if _, err := harness.Send(other.HTTP, "/v1/release", fmt.Sprintf(`{"lease":%q}`, u.lease)); err != nil {
			t.Errorf("release of %s: %v", u.key, err)
		}
		if a, err := harness.Send(paused.HTTP, u.path, strings.Replace(u.body, "job-1", "job-2", 1)); !a.Allowed {
			t.Errorf("%s is locked out of its slot: %+v, %v", u.key, a, err)
		}
	}
}
