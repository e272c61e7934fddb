package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/testcluster"
)

// An operator who evicted n1 with --force at n3 would split the cluster.
func TestAdviceNamesABrokenLink(t *testing.T) {
	withRollout(t, testcluster.NodeOptions{}, func(t *testing.T, r *rollout) {
		r.Cut([]string{"n1"}, []string{"n3"})
		time.Sleep(10 * time.Second)
		n3 := r.Node("n3")
		if refusedQuotas(t, n3) == 0 {
			t.Fatal("n3 refuses no quota")
		}
		if got := failedCondition(n3.Node, "settled"); !strings.Contains(got, "the link between n3 and n1 is broken, although n2 reaches both") {
			t.Errorf("readiness says %q", got)
		}
		wantDiagnosis(t, r.Node("n2").Node, "n1", "the link between n1 and n3")
		for _, f := range r.Node("n2").Doctor(t.Context()).Findings {
			if strings.Contains(f.Problem+f.Fix, "evict") {
				t.Errorf("the doctor advises an eviction: %+v", f)
			}
		}

		r.PowerOff("n1")
		time.Sleep(5 * time.Second)
		if got := failedCondition(n3.Node, "settled"); strings.Contains(got, "link") {
			t.Errorf("readiness blames the link to a node that is down: %q", got)
		}
	})
}
