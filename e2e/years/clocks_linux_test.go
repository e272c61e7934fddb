package years

import (
	"net/http"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The other tests with clocks mean nothing unless the harness really moves them. A node shows its
// wall clock in the Date header, and its monotonic clock by the refill of a bucket.
func TestLongClocksOfTheHarness(t *testing.T) {
	harness.Long(t)
	const config = `policies: [{name: hourly, limits: [{algorithm: token_bucket, rate: 1/hour}]}]`
	clocks := harness.NewClocks(t)
	machine := clocks.Machine("n1")
	machine.SetError(100 * time.Hour)
	n := harness.StartCluster(t, harness.ClusterOptions{Size: 1, Config: config, Each: clocks.Place}).Node("n1")

	expect := func(step string, wantError time.Duration, wantAllowed bool) {
		t.Helper()
		answer := n.Check(`{"policy":"hourly","key":"alice"}`)
		if answer.Allowed != wantAllowed {
			t.Errorf("%s: allowed is %v, want %v", step, answer.Allowed, wantAllowed)
		}
		// The server refreshes the header once a second.
		testkit.Eventually(t, "the right date "+step, func() bool {
			header := harness.Request(t, n.HTTP, http.MethodGet, "/healthz").Header
			date := testkit.Value(http.ParseTime(header.Get("Date")))
			return date.Sub(clocks.Now()).Round(time.Minute) == wantError
		})
	}
	expect("at the start", 100*time.Hour, true)

	machine.Jump(5 * time.Hour)
	expect("after a jump", 105*time.Hour, false)

	machine.Correct()
	clocks.Pass(2 * time.Hour)
	expect("after two hours", 0, true)

	clocks.Suspend(n)
	clocks.Pass(8 * time.Hour)
	clocks.Resume(n)
	expect("after a suspension", -8*time.Hour, false)

	clocks.Suspend(n)
	clocks.Pass(8 * time.Hour)
	clocks.ResumeCorrected(n)
	expect("after a suspension with a correction", 0, false)
}
